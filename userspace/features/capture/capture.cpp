// Implements the routes of captures, and the thread that advances the current one.
#include "features/capture/capture.h"

#include "api/members/peer_queries.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/config/node_name.h"
#include "features/capture/rule_names.h"
#include "features/capture/session.h"
#include "controller/policy/policy_component.h"
#include "dataplane/tap/poller_ring.h"

#include <boost/json.hpp>

#include <unistd.h>

namespace neuwerk::daemon {

namespace {

std::uint64_t nanoseconds_of(auto time)
{
	return static_cast<std::uint64_t>(std::chrono::nanoseconds(time.time_since_epoch()).count());
}

api::Response json_response(const boost::json::object &body)
{
	return {.body = boost::json::serialize(body)};
}

api::Response summary_response(const capture::Summary &summary)
{
	return json_response({{"packets", summary.packets},
			      {"lost", summary.lost_packets},
			      {"bytes", summary.file_bytes},
			      {"reason", summary.reason}});
}

// clang-format off
constexpr std::string_view started_schema = R"({"title": "StartedCapture", "type": "object", "properties": {"id": {"type": "string", "format": "uuid"},
	"duration": {"type": "integer"}, "size": {"type": "integer"}}})";
constexpr std::string_view summary_schema = R"({"title": "CaptureSummary", "type": "object", "properties": {"packets": {"type": "integer"},
	"lost": {"type": "integer"}, "bytes": {"type": "integer"}, "reason": {"type": "string"}}})";
// clang-format on
constexpr const char *pcapng_type = "application/x-pcapng";

} // namespace

Capture::Capture(Context &context, PolicyComponent &policy) : context_(context), policy_(policy) {}

Capture::~Capture() = default;

void Capture::drain()
{
	is_draining_ = true;
}

void Capture::stop()
{
	is_draining_ = true;
	const std::scoped_lock starting(start_mutex_);
	thread_ = {};
}

void Capture::add_routes(api::Routes &routes, api::Services &services)
{
	const auto add = [&](api::Method method, std::string_view path, auto handle,
			     const api::Documentation &about) {
		const auto answer = [this, &services, handle](const api::Call &call) {
			if (auto remote = api::forward_to_named_node(services, call,
								     own_node_name(context_.config)))
				return std::move(*remote);
			auto response = (this->*handle)(call);
			return response ? std::move(*response) : api::error_response(response.error());
		};
		routes.push_back({method, path, api::Access::admin, api::Reads::no_body, api::Placement::here,
				  about, answer});
	};
	add(api::Method::post, "/api/v1/captures", &Capture::start_capture,
	    {.tag = "Diagnostics",
	     .summary = "Start a packet capture; duration is in seconds, size in bytes",
	     .response = started_schema,
	     .query = {"filter", "address", "port", "proto", "rule", "verdict", "interface", "snaplen",
		       "duration", "count", "size", "node"}});
	add(api::Method::get, "/api/v1/captures/{id}", &Capture::read_capture,
	    {.tag = "Diagnostics",
	     .summary = "Read the next part of the pcapng file; at its end, the totals as JSON",
	     .response = summary_schema,
	     .response_type = pcapng_type,
	     .query = {"offset", "node"}});
	add(api::Method::erase, "/api/v1/captures/{id}", &Capture::stop_capture,
	    {.tag = "Diagnostics",
	     .summary = "Stop a capture; the rest of its file stays readable",
	     .response = summary_schema,
	     .query = {"node"}});
}

Result<api::Response> Capture::start_capture(const api::Call &call)
{
	if (!context_.enforcer.tap())
		return fail(ErrorKind::conflict, "cannot capture: this node has no data ports");
	const auto request = NW_TRY(capture::read_request(call, context_.config.dataplane.ports));
	const std::scoped_lock starting(start_mutex_);
	NW_TRY(release_previous());
	auto session = NW_TRY(open_session(request));
	const std::scoped_lock lock(mutex_);
	session_ = std::move(session);
	id_ = crypto::random_uuid();
	owner_ = call.subject.sub;
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
	log::info(text("capture: started by ", owner_, ": ", call.request.query));
	return json_response({{"id", id_}, {"duration", request.duration_s}, {"size", request.file_bytes}});
}

Result<> Capture::release_previous()
{
	if (is_draining_)
		return fail(ErrorKind::unavailable, "neuwerkd is shutting down");
	if (const std::scoped_lock lock(mutex_);
	    session_ && session_->idle_ns(now_ns()) < capture::Session::client_timeout_ns &&
	    (!session_->recorder().has_ended() || session_->recorder().unread_bytes() != 0))
		return fail(ErrorKind::conflict, text("this node runs one capture at a time, and ", owner_,
						      " has started capture ", id_));
	thread_ = {};
	return {};
}

Result<std::unique_ptr<capture::Session>> Capture::open_session(const capture::Request &request)
{
	using dataplane::PollerRing;
	capture::RuleNames names(context_.enforcer, policy_.generations(), context_.config.dataplane.ports);
	for (const std::string &rule : request.rules)
		NW_TRY(names.check(rule));
	names.prepare();
	capture::Session::Rings rings;
	const auto keep = [&](auto ring) { rings.push_back(std::move(ring)); };
	NW_TRY(PollerRing::open(context_.config.paths.run, PollerRing::Role::reader)
		       .transform(keep)
		       .and_then([&] { return context_.enforcer.tap()->open_ring().transform(keep); }));
	const capture::Recorder::Origin origin{context_.version, own_node_name(context_.config), now_ns(),
					       nanoseconds_of(std::chrono::system_clock::now())};
	return std::make_unique<capture::Session>(request, origin, std::move(rings), std::move(names));
}

void Capture::run(const std::stop_token &stop)
{
	std::unique_lock lock(mutex_);
	while (!session_->recorder().has_ended()) {
		if (is_draining_ || stop.stop_requested())
			session_->stop(is_draining_ ? "shutdown" : "client_timeout", now_ns());
		else
			session_->advance(now_ns());
		advanced_.notify_all();
		advanced_.wait_for(lock, drain_period);
	}
	const capture::Summary &summary = session_->recorder().summary();
	log::info(text("capture: ended (", summary.reason, ") with ", summary.packets, " packets, ",
		       summary.lost_packets, " lost"));
	std::condition_variable_any pause;
	while (!stop.stop_requested() && session_->idle_ns(now_ns()) < kept_s * capture::Session::second_ns)
		pause.wait_for(lock, stop, std::chrono::seconds(1), [] { return false; });
	session_.reset();
}

Result<> Capture::check_id(const api::Call &call) const
{
	if (session_ && call.parameters.at(0) == id_)
		return {};
	return fail(ErrorKind::not_found,
		    "this node has no such capture: it has expired, or neuwerkd has restarted");
}

Result<api::Response> Capture::read_capture(const api::Call &call)
{
	const auto offset = parse_number(call.query_value("offset").value_or("0"), capture::file_limit_bytes);
	if (!offset)
		return fail(ErrorKind::invalid_argument, "invalid offset value: " + offset.error().what);
	const auto deadline = std::chrono::steady_clock::now() + poll_timeout;
	for (std::unique_lock lock(mutex_);;) {
		NW_TRY(check_id(call));
		auto chunk = NW_TRY(session_->read(*offset, now_ns()));
		if (chunk.empty() && session_->recorder().has_ended())
			return summary_response(session_->recorder().summary());
		if (!chunk.empty() || advanced_.wait_until(lock, deadline) == std::cv_status::timeout)
			return api::Response{.body = std::move(chunk),
					     .content_type = pcapng_type,
					     .headers = {{"cache-control", "no-store"}}};
	}
}

Result<api::Response> Capture::stop_capture(const api::Call &call)
{
	const std::scoped_lock lock(mutex_);
	return check_id(call).transform([&] {
		session_->stop("stopped", now_ns());
		return summary_response(session_->recorder().summary());
	});
}

std::uint64_t Capture::now_ns() const
{
	return nanoseconds_of(context_.clock.now());
}

} // namespace neuwerk::daemon
