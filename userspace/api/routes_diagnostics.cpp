// Routes: health, readiness, stats, flows, events, audit, wiretap, sysdump (spec/http-api §5.1, §5.7 to §5.9,
// §7, §8).
#include "api/members/cluster_sysdump.h"

#include "api/all_routes.h"
#include "api/handling/diagnostics_query.h"
#include "api/handling/settings_records.h"
#include "api/members/cluster_view.h"
#include "api/members/fan_out.h"
#include "api/members/stream_merger.h"
#include "base/text.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

Response as_json(Result<std::string> answer)
{
	if (!answer)
		return error_response(answer.error());
	return {.body = std::move(*answer)};
}

// Performance mode gates what watches packets; nothing when it is on.
std::optional<Response> gate(Services &services, std::string_view what)
{
	const auto mode = read_performance_mode(services.store);
	if (!mode)
		return error_response(mode.error());
	if (mode->is_enabled)
		return std::nullopt;
	return error_response(503, text("performance mode is disabled; ", what, " is unavailable"));
}

Response readiness(Services &services, bool dataplane_only)
{
	bool is_ready = false;
	std::string checks = services.appliance.readiness(dataplane_only, is_ready);
	return {.status = is_ready ? 200 : 503, .body = std::move(checks)};
}

// Of this node; where it leads, of all.
Response audit_findings(Services &services, const Call &call, bool is_of_all)
{
	if (auto closed = gate(services, "audit"))
		return *closed;
	const auto filter = finding_filter(call);
	if (!filter)
		return error_response(filter.error());
	const auto own = services.appliance.audit_findings(*filter);
	if (!is_of_all || asks_one_node(services, call))
		return one_node_envelope(own);
	const auto merge = merge_findings(filter->limit);
	return fan_out(services, call, "/api/v1/audit/findings/local", own, *merge);
}

Response policy_telemetry(Services &services, const Call &call, bool is_of_all)
{
	const auto own = services.appliance.policy_telemetry();
	if (!is_of_all || asks_one_node(services, call))
		return one_node_envelope(own);
	const auto merge = merge_telemetry();
	return fan_out(services, call, "/api/v1/policy/telemetry/local", own, *merge);
}

// The appliance knows its own numbers; `cluster` is what the cluster says.
Response stats(Services &services)
{
	auto own = services.appliance.stats();
	if (!own || !services.cluster)
		return as_json(std::move(own));
	const auto state = services.cluster->state();
	if (!state)
		return error_response(state.error());
	boost::json::error_code error;
	boost::json::value whole = boost::json::parse(*own, error);
	if (error || !whole.is_object())
		return error_response(500, "stats: what the appliance answers is no JSON object");
	whole.get_object()["cluster"] = stats_of(*state);
	return {.body = boost::json::serialize(whole)};
}

Response flows(Services &services, const Call &call)
{
	const auto filter = flow_filter(call);
	if (!filter)
		return error_response(filter.error());
	Response response = as_json(services.appliance.flows(*filter));
	// An older neuwerkd does not know filters and lists everything: clients tell it by this.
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

// Another member's own flows, in the name of the caller: it judges the credentials each time.
Result<std::shared_ptr<StreamSource>> member_wiretap(Cluster &cluster, const std::string &node_id,
						     const PassedRequest &question)
{
	auto answered = cluster.pass(node_id, question);
	if (!answered)
		return tl::unexpected(answered.error());
	if (const std::string failure = failure_of(answered); !failure.empty())
		return fail(ErrorKind::forbidden, failure);
	if (!answered->stream)
		return fail(ErrorKind::internal, "invalid response payload: no stream");
	return std::move(answered->stream);
}

// Of this node; `merger`, where there is one, adds what the other members see.
Response wiretap(Services &services, const Call &call, StreamMerger *merger)
{
	if (auto closed = gate(services, "wiretap"))
		return *closed;
	const auto wanted = wiretap_filter(call);
	if (!wanted)
		return error_response(wanted.error());
	auto own = services.appliance.wiretap(*wanted);
	if (!own || !merger || asks_one_node(services, call))
		return as_stream(std::move(own));
	PassedRequest question = question_of(call, "GET", call.request.path);
	question.request.query = text(call.request.query, call.request.query.empty() ? "" : "&",
				      "consistency=local"); // the last one counts
	return as_stream(merger->merge(std::move(*own),
				       [&cluster = *services.cluster, question](const std::string &node_id) {
					       return member_wiretap(cluster, node_id, question);
				       }));
}

Response node_sysdump(Services &services, const Call &call)
{
	if (call.request.header(sysdump_header) != "1")
		return error_response(403, "cluster sysdump fanout header required");
	auto archive = services.appliance.sysdump();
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

// A GET of the table: most routes here are one.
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

void add_health(Routes &routes, Services &services)
{
	routes.push_back(get("/health", Access::open, about("Check that the process is running", "#Health"),
			     [](const Call &) { return Response{.body = R"({"status":"ok"})"}; }));
	routes.back().quick = true;
	routes.push_back(get("/ready", Access::open,
			     about("Check readiness; 503 if the node is not ready", "#Readiness"),
			     [&services](const Call &) { return readiness(services, false); }));
	routes.push_back(get("/ready/dataplane", Access::open,
			     about("Check that the node can forward packets; 503 if not", "#Readiness"),
			     [&services](const Call &) { return readiness(services, true); }));
}

void add_numbers(Routes &routes, Services &services)
{
	Appliance &appliance = services.appliance;
	routes.push_back(get("/api/v1/stats", Access::user,
			     about("Get node statistics, cached for up to 1 s", "#Stats"),
			     [&services](const Call &) { return stats(services); }));
	routes.back().placement = Placement::leader;
	routes.back().recall = [&]() -> std::optional<Response> {
		auto recent = appliance.recent_stats();
		if (!recent)
			return std::nullopt;
		return as_json(std::move(*recent));
	};
	routes.push_back(get("/api/v1/dns-cache", Access::user,
			     about("List resolved hostnames and their addresses", "#DnsCache"),
			     [&](const Call &) { return as_json(appliance.dns_cache()); }));
	routes.back().placement = Placement::leader_or_stale;
	routes.push_back(get("/api/v1/status", Access::user,
			     about("Get version, policy, port, check and poller status", "#NodeStatus"),
			     [&](const Call &) { return as_json(appliance.node_status()); }));
	routes.push_back(get("/api/v1/counters", Access::user,
			     about("Get packet and byte counters by stage and verdict", "#Counters"),
			     [&](const Call &) { return as_json(appliance.counters()); }));
	routes.push_back(get("/api/v1/nat", Access::user,
			     about("List SNAT addresses and their flow counts", "#Nat"),
			     [&](const Call &) { return as_json(appliance.nat()); }));
	routes.push_back(
		get("/api/v1/flows", Access::user,
		    about("List active flows; limit defaults to 10000, maximum 100000; address and port "
			  "match either end; repeated parameters are ORed; rule is group or group/rule",
			  "#Flows", {"address", "port", "proto", "state", "rule", "limit"}),
		    [&services](const Call &call) { return flows(services, call); }));
}

void add_observations(Routes &routes, Services &services)
{
	const std::vector<std::string_view> finding_keys = {"policy_id", "finding_type", "source_group",
							    "since",     "until",        "limit",
							    "src_cidr",  "host",         "dst_port"};
	const auto add = [&](std::string_view path, bool is_of_all, const Documentation &documentation,
			     auto handle) {
		routes.push_back(get(path, Access::user, documentation,
				     [&services, handle, is_of_all](const Call &call) {
					     return handle(services, call, is_of_all);
				     }));
		routes.back().placement = is_of_all ? Placement::leader : Placement::here;
	};
	const Documentation findings =
		about("List denied and audited traffic by destination; repeated parameters are ORed",
		      "#AuditFindings", finding_keys);
	add("/api/v1/audit/findings", true, findings, audit_findings);
	add("/api/v1/audit/findings/local", false, findings, audit_findings);
	const Documentation telemetry = about(
		"Get hits per source group for the last 24 hours and the 24 before", "#PolicyTelemetry");
	add("/api/v1/policy/telemetry", true, telemetry, policy_telemetry);
	add("/api/v1/policy/telemetry/local", false, telemetry, policy_telemetry);
}

void add_streams(Routes &routes, Services &services)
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
	routes.push_back(
		get("/api/v1/wiretap/stream", Access::user, std::move(flows),
		    [&services, merger](const Call &call) { return wiretap(services, call, merger.get()); }));
	Documentation events = about("Stream all dataplane events as server-sent events", "");
	events.response_type = "text/event-stream";
	routes.push_back(get("/api/v1/events", Access::user, std::move(events),
			     [&services](const Call &) { return as_stream(services.appliance.events()); }));
}

void add_sysdump(Routes &routes, Services &services)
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
	     [&services](const Call &call) { return node_sysdump(services, call); });
	post("/api/v1/support/sysdump/cluster", Placement::leader,
	     "Download a support archive of all nodes; needs cluster mode", [&services](const Call &call) {
		     return services.cluster ? cluster_sysdump(services, call)
					     : error_response(503, "cluster sysdump requires cluster mode");
	     });
}

} // namespace

void add_diagnostics_routes(Routes &routes, Services &services)
{
	add_health(routes, services);
	add_numbers(routes, services);
	add_observations(routes, services);
	add_streams(routes, services);
	add_sysdump(routes, services);
}

} // namespace neuwerk::api
