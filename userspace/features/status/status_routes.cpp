// Implements the routes for health, statistics, flows, events, findings and support archives.
#include "features/status/status_routes.h"

#include "api/handling/settings_records.h"
#include "api/members/cluster_sysdump.h"
#include "api/members/cluster_view.h"
#include "api/members/fan_out.h"
#include "api/members/peer_queries.h"
#include "api/members/stream_merger.h"
#include "base/text.h"
#include "features/status/message_schemas.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

Response as_json(Result<std::string> answer)
{
	if (!answer)
		return error_response(answer.error());
	return {.body = std::move(*answer)};
}

// Returns a refusal if performance mode is off.
std::optional<Response> gate(Services &services, std::string_view what)
{
	const auto mode = read_performance_mode(services.store);
	if (!mode)
		return error_response(mode.error());
	if (mode->is_enabled)
		return std::nullopt;
	return error_response(503, text("performance mode is disabled; ", what, " is unavailable"));
}

Response readiness(Reports &reports, bool dataplane_only)
{
	bool is_ready = false;
	std::string checks = reports.readiness(dataplane_only, is_ready);
	return {.status = is_ready ? 200 : 503, .body = std::move(checks)};
}

Response policy_telemetry(Services &services, Reports &reports, const Call &call, bool is_of_all)
{
	const auto own = reports.policy_telemetry();
	const Report report{Report::Kind::group_hits, "/api/v1/policy/telemetry/local", call.request.query};
	return is_of_all ? merged_report(services, call, report, own, *merge_telemetry()) : own_report(own);
}

Response counters(Services &services, Reports &reports, const Call &call)
{
	return as_json(reports.counters().transform([&](const std::string &own) {
		boost::json::value body = boost::json::parse(own);
		add_peer_totals(services, call, Totals::counters, body.as_object());
		return boost::json::serialize(body);
	}));
}

Response stats_response(std::string body)
{
	return {.body = std::move(body),
		.headers = {{"X-Neuwerk-Warning", "pending_tls is always 0: only final verdicts count"}}};
}

Response stats(Services &services, Reports &reports, const Call &call)
{
	auto stats = reports.stats_object();
	if (!stats)
		return error_response(stats.error());
	if (services.cluster) {
		const auto state = services.cluster->state();
		if (!state)
			return error_response(state.error());
		(*stats)["cluster"] = stats_of(*state);
	}
	add_peer_totals(services, call, Totals::stats, *stats);
	return stats_response(boost::json::serialize(*stats));
}

Response flows(Reports &reports, const Call &call)
{
	const auto filter = flow_filter(call);
	if (!filter)
		return error_response(filter.error());
	Response response = as_json(reports.flows(*filter));
	// neuwerkctl of a7187f3e refuses a filtered list without this header.
	response.headers.emplace_back("x-neuwerk-filtered", "true");
	return response;
}

Response as_stream(Result<std::shared_ptr<StreamSource>> stream)
{
	if (!stream)
		return error_response(stream.error());
	return {.content_type = "text/event-stream",
		.headers = {{"cache-control", "no-cache"}},
		.stream = std::move(*stream)};
}

// Streams another member's flows. That member checks the caller's credentials.
Result<std::shared_ptr<StreamSource>> member_wiretap(Cluster &cluster, const std::string &node_id,
						     const PassedRequest &question)
{
	auto answered = cluster.pass(node_id, question);
	if (!answered)
		return std::unexpected(answered.error());
	if (const std::string failure = failure_of(answered); !failure.empty())
		return fail(ErrorKind::forbidden, failure);
	if (!answered->stream)
		return fail(ErrorKind::internal, "invalid response payload: no stream");
	return std::move(answered->stream);
}

// `merger`, if set, adds the flows of the other members.
Response wiretap(Services &services, Reports &reports, const Call &call, StreamMerger *merger)
{
	if (auto closed = gate(services, "wiretap"))
		return *closed;
	const auto wanted = wiretap_filter(call);
	if (!wanted)
		return error_response(wanted.error());
	auto own = reports.wiretap(*wanted);
	if (!own || !merger || wants_only_this_node(call))
		return as_stream(std::move(own));
	PassedRequest question = request_as_caller(call, "GET", call.request.path);
	question.request.query = text(call.request.query, call.request.query.empty() ? "" : "&",
				      "consistency=local"); // the last one counts
	return as_stream(merger->merge(std::move(*own),
				       [&cluster = *services.cluster, question](const std::string &node_id) {
					       return member_wiretap(cluster, node_id, question);
				       }));
}

Response node_sysdump(Services &services, Reports &reports, const Call &call)
{
	if (call.request.header(sysdump_header) != "1")
		return error_response(403, "cluster sysdump fanout header required");
	auto archive = reports.sysdump();
	if (!archive)
		return error_response(archive.error());
	return archive_response(std::move(*archive), "neuwerk-sysdump", services.now_ms());
}

constexpr std::vector<std::string_view> nothing = {};

Documentation about(std::string_view summary, std::string_view response,
		    std::vector<std::string_view> query = nothing)
{
	return {.tag = "Diagnostics", .summary = summary, .response = response, .query = std::move(query)};
}

template <typename Handle>
// NOLINTNEXTLINE(performance-unnecessary-value-param): it is moved
Route get(std::string_view path, Access access, Documentation documentation, Handle handle)
{
	return {.method = Method::get,
		.path = path,
		.access = access,
		.reads = Reads::no_body,
		.documentation = std::move(documentation),
		.handle = std::move(handle)};
}

void add_health(Routes &routes, Reports &reports)
{
	routes.push_back(get("/health", Access::open, about("Check that the process is running", "#Health"),
			     [](const Call &) { return Response{.body = R"({"status":"ok"})"}; }));
	routes.back().quick = true;
	routes.push_back(get("/ready", Access::open,
			     about("Check readiness; 503 if the node is not ready", "#Readiness"),
			     [&](const Call &) { return readiness(reports, false); }));
	routes.push_back(get("/ready/dataplane", Access::open,
			     about("Check that the node can forward packets; 503 if not", "#Readiness"),
			     [&](const Call &) { return readiness(reports, true); }));
}

void add_numbers(Routes &routes, Services &services, Reports &reports)
{
	routes.push_back(get("/api/v1/stats", Access::user,
			     about("Get node statistics, cached for up to 1 s", "#Stats"),
			     [&](const Call &call) { return stats(services, reports, call); }));
	routes.back().placement = Placement::leader;
	routes.back().recall = [&]() -> std::optional<Response> {
		auto recent = reports.recent_stats();
		if (!recent)
			return std::nullopt;
		return stats_response(std::move(*recent));
	};
	routes.push_back(get("/api/v1/status", Access::user,
			     about("Get version, policy, port, check and poller status", "#NodeStatus"),
			     [&](const Call &) { return as_json(reports.node_status()); }));
	routes.back().documentation.schemas = message_schemas();
	routes.push_back(get("/api/v1/counters", Access::user,
			     about("Get packet and byte counters by stage and verdict", "#Counters"),
			     [&](const Call &call) { return counters(services, reports, call); }));
	routes.push_back(get("/api/v1/nat", Access::user,
			     about("List SNAT addresses and their flow counts", "#Nat"),
			     [&](const Call &) { return as_json(reports.nat()); }));
	routes.push_back(
		get("/api/v1/flows", Access::clients,
		    about("List active flows; limit defaults to 10000, maximum 100000; address and port "
			  "match either end; repeated parameters are ORed; rule is group or group/rule",
			  "#Flows", {"address", "port", "proto", "state", "rule", "limit"}),
		    [&](const Call &call) { return flows(reports, call); }));
}

void add_observations(Routes &routes, Services &services, Reports &reports)
{
	const std::vector<std::string_view> finding_keys = {
		"policy_id", "finding_type", "source_group", "since",    "until", "limit",
		"src_cidr",  "host",         "dst_port",     "dst_cidr", "fresh"};
	const auto add = [&](std::string_view path, Access access, bool is_of_all,
			     const Documentation &documentation, auto handle) {
		routes.push_back(get(path, access, documentation, [&, handle, is_of_all](const Call &call) {
			return handle(services, reports, call, is_of_all);
		}));
		routes.back().placement = is_of_all ? Placement::leader : Placement::here;
	};
	const Documentation findings =
		about("List denied and audited traffic by destination; repeated parameters are ORed",
		      "#AuditFindings", finding_keys);
	add("/api/v1/audit/findings", Access::clients, true, findings, audit_findings);
	add("/api/v1/audit/findings/local", Access::clients, false, findings, audit_findings);
	const Documentation telemetry = about(
		"Get hits per source group for the last 24 hours and the 24 before", "#PolicyTelemetry");
	add("/api/v1/policy/telemetry", Access::user, true, telemetry, policy_telemetry);
	add("/api/v1/policy/telemetry/local", Access::user, false, telemetry, policy_telemetry);
}

void add_streams(Routes &routes, Services &services, Reports &reports)
{
	Documentation flows =
		about("Stream `flow` and `flow_end` server-sent events; repeated parameters are ORed", "",
		      {"src_cidr", "dst_cidr", "hostname", "proto", "src_port", "dst_port"});
	flows.response_type = "text/event-stream";
	const auto merger = services.cluster ? std::make_shared<StreamMerger>([&cluster = *services.cluster] {
		const auto state = cluster.state();
		return state ? other_members(*state) : std::vector<std::string>{};
	})
					     : nullptr;
	routes.push_back(get(
		"/api/v1/wiretap/stream", Access::clients, std::move(flows),
		[&, merger](const Call &call) { return wiretap(services, reports, call, merger.get()); }));
	Documentation events = about("Stream all dataplane events as server-sent events", "");
	events.response_type = "text/event-stream";
	routes.push_back(get("/api/v1/events", Access::clients, std::move(events),
			     [&](const Call &) { return as_stream(reports.events()); }));
}

void add_sysdump(Routes &routes, Services &services, Reports &reports)
{
	const auto post = [&routes](std::string_view path, Placement placement, std::string_view summary,
				    auto handle) {
		Documentation documentation = about(summary, "");
		documentation.response_type = "application/gzip";
		routes.push_back({.method = Method::post,
				  .path = path,
				  .access = Access::admin,
				  .reads = Reads::no_body,
				  .placement = placement,
				  .documentation = std::move(documentation),
				  .handle = std::move(handle)});
	};
	post("/api/v1/support/sysdump/node", Placement::here,
	     "Download a support archive of this node with secrets redacted; needs the header "
	     "x-neuwerk-cluster-sysdump-fanout: 1",
	     [&](const Call &call) { return node_sysdump(services, reports, call); });
	post("/api/v1/support/sysdump/cluster", Placement::leader,
	     "Download a support archive of all nodes; needs cluster mode", [&](const Call &call) {
		     return services.cluster
				    ? cluster_sysdump(services, call, [&] { return reports.sysdump(); })
				    : error_response(503, "cluster sysdump requires cluster mode");
	     });
}

} // namespace

Response audit_findings(Services &services, Reports &reports, const Call &call, bool is_of_all)
{
	if (auto closed = gate(services, "audit"))
		return *closed;
	const auto filter = finding_filter(call);
	if (!filter)
		return error_response(filter.error());
	const auto own = reports.audit_findings(*filter);
	const Report report{Report::Kind::findings, "/api/v1/audit/findings/local", call.request.query,
			    filter->limit};
	return is_of_all ? merged_report(services, call, report, own, *merge_findings(filter->limit))
			 : own_report(own);
}

void add_status_routes(Routes &routes, Services &services, Reports &reports)
{
	add_health(routes, reports);
	add_numbers(routes, services, reports);
	add_observations(routes, services, reports);
	add_streams(routes, services, reports);
	add_sysdump(routes, services, reports);
}

} // namespace neuwerk::api
