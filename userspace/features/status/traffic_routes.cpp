// Renders what TrafficRecorder has recorded, together with the same answer of each other cluster member.
#include "features/status/traffic_routes.h"

#include "base/text.h"
#include "policy/model/verdicts.h"
#include "telemetry/findings/finding.h"
#include "features/status/query_reader.h"

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

constexpr std::string_view rule_hits_path = "/api/v1/policy/rule-hits/local";

// clang-format off
constexpr std::string_view traffic_history_schema = NW_ENVELOPE_SCHEMA R"("step_s": {"type": "integer"},
"items": {"type": "array", "items": {"title": "TrafficStep", "type": "object", "properties": {
"time": {"type": "integer"}, "allowed": {"type": "integer"}, "denied": {"type": "integer"}, "dropped": {"type": "integer"},
"allowed_bytes": {"type": "integer"}, "new_flows": {"type": "integer"}, "denied_queries": {"type": "integer"},
"verdicts": {"type": "object", "additionalProperties": {"type": "integer"}}}}}}, "title": "TrafficHistory"})";
constexpr std::string_view top_denied_schema = NW_ENVELOPE_SCHEMA R"(
"items": {"type": "array", "items": {"title": "DeniedCount", "type": "object", "properties": {
"kind": {"type": "string", "enum": ["client", "destination"]}, "name": {"type": "string"}, "count": {"type": "integer"}}}}}})";
constexpr std::string_view dns_queries_schema = NW_ENVELOPE_SCHEMA R"(
"items": {"type": "array", "items": {"title": "DnsQuery", "type": "object", "properties": {
"time_ms": {"type": "integer"}, "source_address": {"type": "string"}, "hostname": {"type": "string"},
"query_type": {"type": "string"}, "response": {"type": "string"}, "reason": {"type": "string"},
"allowed": {"type": "boolean"}, "audited": {"type": "boolean"}, "group_name": {"type": "string"},
"rule_name": {"type": "string"}, "generation": {"type": "integer"}, "addresses": {"type": "array", "items": {"type": "string"}}}}}}})";
constexpr std::string_view rule_hits_schema = NW_ENVELOPE_SCHEMA R"("items": {"type": "array",
"items": {"type": "array", "description": "hash of the ids, hits, last use", "items": {"type": "integer"}}}}})";
// clang-format on

api::Response with_items(Result<json::object> envelope, json::array items)
{
	if (!envelope)
		return api::error_response(envelope.error());
	(*envelope)["items"] = std::move(items);
	return {.body = json::serialize(*envelope)};
}

api::Report traffic_report(const api::Call &call, std::string_view query)
{
	return {api::Report::Kind::traffic, call.request.path, text(query, "&consistency=local")};
}

bool is_policy_denial(std::size_t verdict)
{
	return model::verdict_name(verdict).starts_with("denied_") || verdict == NW_VERDICT_dropped_blocked ||
	       verdict == NW_VERDICT_dropped_flow_denied || verdict == NW_VERDICT_dropped_other_resolver;
}

json::object step_json(std::int64_t time_s, const usage::TrafficCounts &counts)
{
	std::uint64_t allowed = 0, denied = 0, dropped = 0;
	json::object verdicts;
	for (std::size_t verdict = 0; verdict < counts.packets.size(); verdict++) {
		const std::uint64_t packets = counts.packets[verdict];
		if (packets == 0)
			continue;
		verdicts[model::verdict_name(verdict)] = packets;
		if (model::verdict_fate(verdict) == "forward")
			allowed += packets;
		else if (model::verdict_fate(verdict) == "drop")
			(is_policy_denial(verdict) ? denied : dropped) += packets;
	}
	return {{"time", time_s},
		{"allowed", allowed},
		{"denied", denied},
		{"dropped", dropped},
		{"allowed_bytes", counts.allowed_bytes},
		{"new_flows", counts.new_flows},
		{"denied_queries", counts.denied_queries},
		{"verdicts", std::move(verdicts)}};
}

api::Response traffic_history(api::Services &services, TrafficRecorder &recorder, const api::Call &call)
{
	QueryReader query(call);
	const std::size_t range = read_range(query);
	auto steps = recorder.history.steps(range, query.number("since", 0));
	if (query.refusal)
		return *query.refusal;
	const auto add = [&](const json::value &item) {
		usage::TrafficCounts &step = steps[item.at("time").as_int64()];
		step.allowed_bytes += item.at("allowed_bytes").to_number<std::uint64_t>();
		step.new_flows += item.at("new_flows").to_number<std::uint64_t>();
		if (const json::value *queries = item.as_object().if_contains("denied_queries"))
			step.denied_queries += queries->to_number<std::uint64_t>();
		const json::object &verdicts = item.at("verdicts").as_object();
		for (std::size_t verdict = 0; verdict < step.packets.size(); verdict++)
			if (const json::value *packets = verdicts.if_contains(model::verdict_name(verdict)))
				step.packets[verdict] += packets->to_number<std::uint64_t>();
	};
	auto envelope = api::visit_peer_items(services, call, traffic_report(call, call.request.query), add);
	if (envelope)
		(*envelope)["step_s"] = usage::ranges[range].step_s;
	json::array items;
	for (const auto &[time_s, counts] : steps)
		items.push_back(step_json(time_s, counts));
	return with_items(std::move(envelope), std::move(items));
}

api::Response top_denied(api::Services &services, TrafficRecorder &recorder, const api::Call &call)
{
	using usage::Ranking;
	QueryReader query(call);
	const usage::Range &range = usage::ranges[read_range(query)];
	const std::size_t limit = query.limit(10, Ranking::kept_count);
	if (query.refusal)
		return *query.refusal;
	std::map<std::string, Ranking::Counts> by_kind;
	for (const auto &[kind, ranking] :
	     {std::pair{"destination", &recorder.denied_destinations}, {"client", &recorder.denied_clients}})
		for (const auto &[name, count] : ranking->top(range, services.now_ms() / 1000))
			by_kind[kind][name] = count;
	const auto add = [&](const json::value &item) {
		by_kind[std::string(item.at("kind").as_string())][std::string(item.at("name").as_string())] +=
			item.at("count").to_number<std::uint64_t>();
	};
	auto envelope = api::visit_peer_items(
		services, call,
		traffic_report(call, text("range=", range.name, "&limit=", Ranking::kept_count)), add);
	json::array items;
	for (const auto &[kind, counts] : by_kind)
		for (const auto &[name, count] : Ranking::top_of(counts, limit))
			items.push_back({{"kind", kind}, {"name", name}, {"count", count}});
	return with_items(std::move(envelope), std::move(items));
}

api::Response dns_queries(api::Services &services, TrafficRecorder &recorder, const api::Call &call)
{
	QueryReader query(call);
	QueryLog::Filter filter{
		{}, observe::folded(query.text("name")), query.limit(200, QueryLog::limit_count)};
	if (const auto network = parse_address_and_length(query.text("client")))
		filter.clients = Network::around(network->address, network->length);
	else if (!query.text("client").empty())
		query.refuse("client", "an address or a network");
	if (query.refusal)
		return *query.refusal;
	std::multimap<std::int64_t, json::value, std::greater<>> by_time;
	const auto add = [&](const json::value &item) {
		by_time.emplace(item.at("time_ms").as_int64(), item);
	};
	std::ranges::for_each(recorder.queries.read(filter), add);
	auto envelope = api::visit_peer_items(services, call, traffic_report(call, call.request.query), add);
	json::array items;
	for (auto &[time_ms, item] : by_time)
		if (items.size() < filter.limit)
			items.push_back(std::move(item));
	return with_items(std::move(envelope), std::move(items));
}

api::Response local_rule_hits(api::Services &, TrafficRecorder &recorder, const api::Call &call)
{
	if (call.query_value("open_flows") == "true")
		recorder.note_open_flows();
	return api::own_report(rule_hit_items(recorder));
}

} // namespace

std::string rule_hit_items(TrafficRecorder &recorder)
{
	json::array items;
	for (const usage::RuleCount &count : recorder.rule_counts().rows)
		if (count.last_used_s != 0)
			items.push_back({count.key, count.hits, count.last_used_s});
	return json::serialize(items);
}

Result<ClusterRuleCounts> cluster_rule_counts(api::Services &services, const api::Call &call,
					      TrafficRecorder &recorder, bool checks_open_flows)
{
	if (checks_open_flows)
		recorder.note_open_flows();
	usage::RuleCounts counts = recorder.rule_counts();
	const auto add = [&](const json::value &item) {
		counts.add({item.at(0).to_number<usage::RuleKey>(), item.at(1).to_number<std::uint64_t>(),
			    item.at(2).as_int64()});
	};
	const api::Report report{api::Report::Kind::rule_hits, std::string(rule_hits_path),
				 checks_open_flows ? "open_flows=true" : "open_flows=false"};
	return api::visit_peer_items(services, call, report, add).transform([&](json::object &&envelope) {
		return ClusterRuleCounts{std::move(counts), std::move(envelope)};
	});
}

void add_traffic_routes(api::Routes &routes, api::Services &services, TrafficRecorder &recorder)
{
	const auto add = [&](std::string_view path, api::Access access, auto handle,
			     api::Documentation documentation) {
		documentation.tag = "Diagnostics";
		routes.push_back({.method = api::Method::get,
				  .path = path,
				  .access = access,
				  .reads = api::Reads::no_body,
				  .documentation = std::move(documentation),
				  .handle = std::bind_front(handle, std::ref(services), std::ref(recorder))});
	};
	add("/api/v1/traffic/history", api::Access::user, traffic_history,
	    {.summary = "Get recent packet counts by verdict",
	     .response = traffic_history_schema,
	     .query = {"range", "since"}});
	add("/api/v1/traffic/denied", api::Access::clients, top_denied,
	    {.summary = "List the most denied destinations and clients",
	     .response = top_denied_schema,
	     .query = {"range", "limit"}});
	add("/api/v1/dns/queries", api::Access::clients, dns_queries,
	    {.summary = "List the latest DNS queries, and record them for another minute",
	     .response = dns_queries_schema,
	     .query = {"client", "name", "limit"}});
	add(rule_hits_path, api::Access::user, local_rule_hits,
	    {.summary = "Internal: get the rule hits of this member",
	     .response = rule_hits_schema,
	     .query = {"open_flows"}});
}

} // namespace neuwerk::daemon
