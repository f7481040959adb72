// Compiles both policies for the first request, and keeps them between the steps.
#include "features/replay/replay.h"

#include "api/policy_exchange.h"
#include "base/heap.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "controller/config/config.h"
#include "features/dns/dns.h"
#include "features/history/history.h"
#include "features/history/views.h"
#include "features/replay/run.h"
#include "features/status/status.h"

#include <random>

namespace neuwerk::daemon {

namespace {

constexpr std::int64_t default_period_days = 7;

// clang-format off
constexpr std::string_view replay_schema = R"({"title": "PolicyReplay", "type": "object", "properties": {
"sentences": {"type": "array", "items": {"type": "string"}, "description": "the result in words"},
"since": {"type": "string", "format": "date-time"}, "records": {"type": "integer", "description": "read so far"},
"would_deny": {"title": "ReplayTotals", "type": "object", "properties": {"clients": {"type": "integer"},
"connections": {"type": "integer"}, "queries": {"type": "integer"}, "requests": {"type": "integer"}}},
"would_allow": {"$ref": "#/components/schemas/ReplayTotals"},
"items": {"type": "array", "description": "the 250 most frequent of each effect", "items": {"title": "ReplayedTraffic", "type": "object", "properties": {
"effect": {"type": "string", "enum": ["deny", "allow"]}, "client": {"type": "string"},
"kind": {"type": "string", "enum": ["connection", "dns", "request"]}, "direction": {"type": "string"},
"destination": {"type": "string", "description": "a hostname or an address; the outside host of an inbound connection"},
"protocol": {"type": "string"}, "port": {"type": "integer"}, "rule": {"type": "string", "description": "what decides in the draft"},
"count": {"type": "integer"}, "last": {"type": "string", "format": "date-time"}}}},
"items_complete": {"type": "boolean"},
"partial": {"type": "boolean", "description": "the replay saw only a part of the period"},
"gaps": {"type": "array", "items": {"type": "string"}, "description": "what it did not see, in words"},
"next": {"type": ["string", "null"], "description": "send it as ?resume= to the same node, without a body, for the next step"}}})";
// clang-format on

Result<std::uint64_t> number_in(const api::Call &call, std::string_view key, std::uint64_t max)
{
	return parse_number(call.query_value(key).value_or(""), max).transform_error([&](Error error) {
		error.what = text(key, ": ", error.what);
		return error;
	});
}

} // namespace

Result<> Replay::start(Phase phase)
{
	if (phase == Phase::serve)
		context_.loop.every(pause_timeout, [this] {
			const std::scoped_lock lock(mutex_);
			paused_.remove_if(
				[this](const Paused &each) { return each.expires <= context_.clock.now(); });
		});
	return {};
}

Result<std::shared_ptr<replay::Run>> Replay::begin(api::Services &services, const api::Call &call)
{
	const std::int64_t now_s = unix_ms() / 1000;
	const bool has_since = call.query_value("since").has_value();
	const Result<std::uint64_t> since = has_since ? number_in(call, "since", INT64_MAX)
						      : now_s - default_period_days * history::day_ms / 1000;
	if (!since)
		return std::unexpected(since.error());
	const auto since_s = static_cast<std::int64_t>(*since);
	if (since_s > now_s)
		return fail(ErrorKind::invalid_argument, "since: this time is in the future");
	if (call.request.body.empty())
		return fail(ErrorKind::invalid_argument,
			    "the request has no policy to replay the history against");
	const auto record =
		NW_TRY(call.query_value("revision")
			       ? number_in(call, "revision", INT64_MAX).and_then([&](std::uint64_t revision) {
					 return services.policies.policy_at(revision);
				 })
			       : services.policies.policy());
	const LargeWork work(record.document.size() + call.request.body.size());
	auto draft = api::sent_document(services, call.request).and_then([this](const std::string &document) {
		return status_.monitor().compile(document);
	});
	auto base = NW_TRY(
		draft.and_then([&](const auto &) { return status_.monitor().compile(record.document); }));
	if (const auto &refresh = history_.views().refresh) // Open flows may not have their server names yet.
		refresh(std::nullopt);
	return std::make_shared<replay::Run>(replay::Side(std::move(base.policy), base.compiled),
					     replay::Side(std::move(draft->policy), draft->compiled), since_s,
					     now_s,
					     has_since ? "Since " + format_time_s(since_s)
						       : text("In the last ", default_period_days, " days"),
					     std::bind_front(&Dns::names_at, &dns_));
}

Result<std::shared_ptr<replay::Run>> Replay::resume(const std::string &token, const api::Call &call)
{
	const std::scoped_lock lock(mutex_);
	const auto found = std::ranges::find(paused_, token, &Paused::token);
	if (found == paused_.end() || found->owner != call.subject.sub)
		return fail(ErrorKind::not_found,
			    "resume: this node has no such replay, or it has expired: start it again");
	auto run = std::move(found->run);
	paused_.erase(found);
	return run;
}

// Each step has a new token, so that two requests never work on one replay.
std::string Replay::pause(std::shared_ptr<replay::Run> run, const api::Call &call)
{
	std::string token = text(std::random_device()(), '-', std::random_device()());
	const std::scoped_lock lock(mutex_);
	if (paused_.size() == paused_replay_limit_count)
		paused_.pop_front();
	paused_.push_back({token, call.subject.sub, std::move(run), context_.clock.now() + pause_timeout});
	return token;
}

api::Response Replay::answer(api::Services &services, const api::Call &call)
{
	const auto token = call.query_value("resume");
	const auto run = token ? resume(*token, call) : begin(services, call);
	if (!run)
		return api::error_response(run.error());
	replay::Histories histories{.ask_others = [&](const std::string &query, const auto &take) {
		return api::visit_peer_items(
			services, call, {api::Report::Kind::history, std::string(own_history_path), query},
			take);
	}};
	if (!context_.config.dataplane.ports.empty())
		histories.read_own = [store = history_.views().store.get()](const auto &query) -> Result<> {
			if (!store)
				return fail(ErrorKind::conflict, "history.enabled is off");
			return store->read(query);
		};
	(*run)->step(histories, context_.clock);
	boost::json::object report = (*run)->report();
	report["next"] = (*run)->is_finished() ? boost::json::value() : boost::json::value(pause(*run, call));
	return {.body = boost::json::serialize(report)};
}

void Replay::add_routes(api::Routes &routes, api::Services &services)
{
	routes.push_back({.method = api::Method::post,
			  .path = "/api/v1/policy/replay",
			  .access = api::Access::clients,
			  .reads = api::Reads::policy_body,
			  .documentation = {.tag = "Policies",
					    .summary = "List the stored traffic of all nodes that a document "
						       "would treat differently",
					    .request = "#Policy",
					    .response = replay_schema,
					    .query = {"since", "revision", "resume"}},
			  .handle = std::bind_front(&Replay::answer, this, std::ref(services))});
}

} // namespace neuwerk::daemon
