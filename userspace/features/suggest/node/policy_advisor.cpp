// Declares the routes of the component, and implements the rule table.
#include "features/suggest/node/policy_advisor.h"

#include "base/heap.h"
#include "features/status/query_reader.h"
#include "features/status/traffic_routes.h"
#include "features/suggest/node/lint_route.h"
#include "features/suggest/node/merge_route.h"
#include "features/suggest/node/responses.h"
#include "features/suggest/node/proposal_routes.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t rule_page_limit_count = 10'000;

// clang-format off
constexpr std::string_view rule_usage_schema = R"({"type": "object", "properties": {"group": {"type": "string"},
"rule": {"type": "string"}, "action": {"type": "string"}, "mode": {"type": "string"}, "match": {"type": "object"},
"line": {"type": ["integer", "null"]}, "hits": {"type": "integer"}, "last_used": {"type": ["integer", "null"]},
"description": {"type": "string"}, "enabled": {"type": "boolean"},
"counted_since": {"type": ["integer", "null"]}, "expires": {"type": ["string", "null"]}}})";
constexpr std::string_view rule_page_schema = NW_ENVELOPE_SCHEMA R"("revision": {"type": "integer"},
"total": {"type": "integer"}, "notes": {"type": "array", "items": {"type": "string"}},
"items": {"type": "array", "items": {"$ref": "#/components/schemas/RuleUsage"}}}, "title": "RulePage"})";
constexpr std::string_view connection_schema = R"({"type": "object", "properties": {"source": {"type": "string"},
"destination": {"type": "string", "description": "an address or a hostname"}, "hostname": {"type": ["string", "null"]},
"shows_hostname": {"type": "boolean", "description": "as in ExplainRequest"},
"protocol": {"type": ["string", "null"]}, "destination_port": {"type": ["integer", "null"], "minimum": 0, "maximum": 65535},
"scope": {"type": "string", "enum": ["group", "client"]}, "document": {"type": ["string", "null"]}},
"required": ["source", "destination"]})";
constexpr std::string_view proposal_schema = R"({"type": "object", "properties": {"revision": {"type": "integer"},
"document": {"type": "string"}, "tests": {"type": "array", "items": {"type": "string"}},
"rules": {"type": "array", "items": {"title": "SuggestedRule", "type": "object", "properties": {"group": {"type": "string"}, "id": {"type": "string"},
"before": {"type": ["string", "null"]}, "yaml": {"type": "string"}, "line": {"type": "integer"}, "count": {"type": "integer"},
"clients": {"type": "array", "items": {"type": "string"}}, "last_seen": {"type": "integer"}}}},
"notes": {"type": "array", "items": {"type": "string"}}, "skipped_total": {"type": "integer"},
"skipped": {"type": "array", "items": {"type": "object", "properties": {"group": {"type": "string"},
"destination": {"type": "string"}, "count": {"type": "integer"}, "reason": {"type": "string"}}}},
"unused": {"type": "array", "items": {"$ref": "#/components/schemas/RuleUsage"}}, "unused_total": {"type": "integer"},
"since": {"type": "integer"}, "partial": {"type": "boolean"}, "node_errors": {"type": "array", "items": {"$ref": "#/components/schemas/NodeError"}}},
"optional": ["unused", "unused_total", "since", "partial", "node_errors"], "description": "only suggestions have the optional fields"})";
constexpr std::string_view presets_schema = R"({"title": "PresetList", "type": "object", "properties": {"revision": {"type": "integer"},
"items": {"type": "array", "items": {"title": "Preset", "type": "object", "properties": {
"name": {"type": "string", "description": "without @"}, "description": {"type": "string"},
"hosts": {"type": "array", "items": {"type": "string"}},
"ports": {"type": "array", "items": {"type": "integer"}, "description": "the TCP ports that the clients use by default"},
"sources": {"type": "array", "items": {"type": "string"}, "description": "URLs of the documents that name the hosts"},
"note": {"type": "string"}, "replaced_by": {"type": ["string", "null"], "description": "the name of a newer preset with other hosts"},
"replacement_notice": {"type": ["string", "null"], "description": "names the hosts that the newer preset adds and drops"},
"used_by": {"type": "array", "description": "up to 100 rules of the current policy that list all of the hosts", "items": {
"type": "object", "properties": {"group": {"type": "string"}, "rule": {"type": "string"}}}},
"used_by_total": {"type": "integer"}}}}}})";
// clang-format on

} // namespace

Result<> PolicyAdvisor::start(Phase phase)
{
	if (phase == Phase::serve)
		context_.loop.every(index_lifetime, [this] {
			const std::unique_lock lock(index_mutex_, std::try_to_lock);
			if (lock && context_.clock.now() - index_used_ >= index_lifetime)
				index_.reset();
		});
	return {};
}

Result<std::shared_ptr<const RuleIndex>> PolicyAdvisor::rule_index(api::Services &services)
{
	const std::scoped_lock lock(index_mutex_);
	index_used_ = context_.clock.now();
	std::string status = services.policies.policy_status();
	if (index_ && status == indexed_status_)
		return index_;
	return services.policies.policy().transform([&](const api::PolicyRecord &record) {
		const LargeWork work(record.document.size());
		index_ = std::make_shared<const RuleIndex>(record);
		indexed_status_ = std::move(status);
		return index_;
	});
}

api::Response PolicyAdvisor::list_rules(api::Services &services, const api::Call &call)
{
	QueryReader query(call);
	const std::int64_t since_s = query.number("since", 0);
	const RuleIndex::Query wanted{
		query.text("group"),
		query.text("rule"),
		query.text("search"),
		query.flag("unused") ? std::optional(since_s) : std::nullopt,
		static_cast<RuleIndex::Order>(query.choice("sort", {"position", "hits", "last_used"})),
		static_cast<std::size_t>(query.number("offset", 0)),
		query.limit(200, rule_page_limit_count)};
	if (query.refusal)
		return *query.refusal;
	return json_response(rule_page(services, call, wanted));
}

api::Response PolicyAdvisor::list_presets(api::Services &services)
{
	return json_response(rule_index(services).transform([](const std::shared_ptr<const RuleIndex>
								       &index) {
		return boost::json::object{{"revision", index->revision}, {"items", index->presets()}};
	}));
}

Result<boost::json::object> PolicyAdvisor::rule_page(api::Services &services, const api::Call &call,
						     const RuleIndex::Query &wanted)
{
	const auto index = rule_index(services);
	NW_TRY(index.and_then([&](const auto &rules) { return rules->check_group(wanted.group); }));
	auto all = NW_TRY(
		cluster_rule_counts(services, call, status_.traffic(), wanted.unused_since_s.has_value()));
	boost::json::object &response = all.envelope;
	const bool is_control_plane = context_.config.publication.has_value();
	const bool is_complete = response["partial"] == false && !is_control_plane;
	RuleIndex::Page page = wanted.unused_since_s && !is_complete ? RuleIndex::Page()
								     : (*index)->page(wanted, all.counts);
	boost::json::array &notes = response["notes"].emplace_array();
	if (!is_complete)
		notes.emplace_back(is_control_plane ? "Data planes do not report their open flows, so a "
						      "control plane lists no rule as unused."
						    : "The rule hits of some members are missing, so no rule "
						      "is listed as unused.");
	response["revision"] = (*index)->revision;
	response["total"] = page.total;
	response["items"] = std::move(page.items);
	return std::move(response);
}

void PolicyAdvisor::add_routes(api::Routes &routes, api::Services &services)
{
	ProposalDependencies deps{services, status_, dns_,
				  std::bind_front(&PolicyAdvisor::rule_page, this, std::ref(services))};
	// Each of these requests compiles the policy several times on the control thread.
	const auto one_at_a_time = [&](auto handle) {
		return [this, deps, handle](const api::Call &call) {
			const std::unique_lock lock(proposal_mutex_, proposal_wait);
			return lock ? handle(deps, call)
				    : api::error_response(
					      503,
					      "another suggestion or merge is being computed: try again");
		};
	};
	const auto add = [&](std::string_view path, auto handle, api::Documentation documentation) {
		const bool has_body = !documentation.request.empty();
		documentation.tag = "Policies";
		routes.push_back({.method = has_body ? api::Method::post : api::Method::get,
				  .path = path,
				  .access = has_body ? api::Access::token : api::Access::user,
				  .reads = has_body ? api::Reads::policy_body : api::Reads::no_body,
				  .documentation = std::move(documentation),
				  .handle = std::move(handle)});
	};
	add("/api/v1/policy/rules", std::bind_front(&PolicyAdvisor::list_rules, this, std::ref(services)),
	    {.summary = "List the rules with their hits and last use",
	     .response = rule_page_schema,
	     .query = {"group", "rule", "search", "unused", "since", "sort", "offset", "limit"},
	     .schemas = {{"RuleUsage", rule_usage_schema}}});
	add("/api/v1/policy/presets", [this, &services](const api::Call &) { return list_presets(services); },
	    {.summary = "List the presets with their hosts, sources and the rules that use them",
	     .response = presets_schema});
	add("/api/v1/policy/lint",
	    std::bind_front(lint_policy, std::ref(services), std::ref(status_), std::cref(context_.config)),
	    {.summary = "List the errors and warnings of a document with their lines and fixes",
	     .request = "#Policy",
	     .response = lint_schema});
	add("/api/v1/policy/merge", one_at_a_time(merge_policies),
	    {.summary = "Merge two policies that have the same base",
	     .request = merge_request_schema,
	     .response = merge_schema});
	add("/api/v1/policy/suggestions", one_at_a_time(suggest_rules),
	    {.summary = "Suggest rules from findings, and list unused rules",
	     .response = "#PolicyProposal",
	     .query = {"since", "group", "denied", "wildcards", "presets", "only"},
	     .schemas = {{"PolicyProposal", proposal_schema}}});
	routes.back().access = api::Access::clients;
	add("/api/v1/policy/propose", one_at_a_time(propose_rule),
	    {.summary = "Propose a rule that allows one connection",
	     .request = connection_schema,
	     .response = "#PolicyProposal"});
	routes.back().access = api::Access::clients;
}

} // namespace neuwerk::daemon
