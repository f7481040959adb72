// Collects findings or reads one connection, plans rules for them, and renders the proposal.
#include "features/suggest/node/proposal_routes.h"

#include "api/handling/handling.h"
#include "base/heap.h"
#include "base/saved_text.h"
#include "base/text.h"
#include "controller/sets/named/named_sets.h"
#include "policy/dns/any_resolver.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/presets.h"
#include "policy/model/verdicts.h"
#include "telemetry/findings/finding.h"
#include "path/packet.h"
#include "features/status/query_reader.h"
#include "features/suggest/findings.h"
#include "features/suggest/node/responses.h"
#include "features/suggest/proposal.h"

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

constexpr std::int64_t default_window_s = std::int64_t{7} * 86'400;
// Of each type. The route returns fewer than this node can read from its own database.
constexpr std::uint32_t listed_finding_limit_count = 10'000, own_finding_limit_count = 100'000;
constexpr std::size_t listed_limit_count = 1000; // skipped destinations, and unused rules

Result<suggest::Evaluator> load_policy(const ProposalDependencies &deps, const std::string &document)
{
	const auto complete = NW_TRY(deps.services.policies.with_defaults(document));
	auto draft = NW_TRY(deps.status.monitor().compile(complete));
	return suggest::Evaluator{std::move(draft.policy), std::move(draft.compiled),
				  deps.status.named_sets().feeds()->bindings()};
}

struct BasePolicy {
	std::uint64_t revision;
	std::string source; // YAML
	suggest::Evaluator current;
};

// An empty draft means the current policy.
Result<BasePolicy> base_policy(const ProposalDependencies &deps, const std::string &draft)
{
	if (!deps.status.observer())
		return fail(ErrorKind::unavailable, "neuwerkd is starting");
	const auto record = NW_TRY(deps.services.policies.policy());
	std::string converted;
	auto source = draft.empty() ? source_of(record)
				    : utf8_of(draft, converted).transform([](std::string_view view) {
					      return std::string(view);
				      });
	auto current = NW_TRY(source.and_then(std::bind_front(load_policy, std::cref(deps))));
	if (policy::syntax_of(*source) == policy::Syntax::json)
		source = suggest::expanded_yaml(*source, current.policy.default_policy);
	return source.transform([&](std::string &yaml) {
		return BasePolicy{record.revision, std::move(yaml), std::move(current)};
	});
}

json::object new_rule_json(const suggest::NewRule &rule, const std::string &yaml, std::size_t line)
{
	std::set<std::string> clients;
	std::int64_t last_seen_s = 0;
	for (const suggest::Connection &connection : rule.connections) {
		last_seen_s = std::max(last_seen_s, connection.last_seen_s);
		if (clients.size() < observe::source_sample_count)
			clients.insert(format_address(connection.packet.source));
	}
	return {{"group", rule.group},
		{"id", rule.id},
		{"before", null_if_unset(rule.before)},
		{"yaml", yaml},
		{"line", line},
		{"count", rule.count},
		{"clients", json::value_from(clients)},
		{"last_seen", last_seen_s}};
}

Result<json::object> proposal_json(const ProposalDependencies &deps, const BasePolicy &base,
				   suggest::Plan plan, bool must_allow_all)
{
	const LargeWork work(base.source.size());
	auto proposal = NW_TRY(suggest::write_proposal(base.source, base.current, plan,
						       std::bind_front(load_policy, std::cref(deps))));
	if (must_allow_all && !plan.skipped.empty())
		return fail(ErrorKind::conflict, plan.skipped.begin()->first.reason);
	plan.notes.merge(proposal.notes);
	json::array rules, skipped;
	for (std::size_t index = 0; index < plan.rules.size(); index++)
		rules.push_back(
			new_rule_json(plan.rules[index], proposal.rules[index], proposal.lines[index]));
	std::multimap<std::uint64_t, const suggest::Skipped *, std::greater<>> by_count;
	for (const auto &[each, count] : plan.skipped)
		by_count.emplace(count, &each);
	for (const auto &[count, each] : by_count)
		if (skipped.size() < listed_limit_count)
			skipped.push_back({{"group", each->group},
					   {"destination", each->destination},
					   {"count", count},
					   {"reason", each->reason}});
	return json::object{{"revision", base.revision},
			    {"rules", std::move(rules)},
			    {"tests", json::value_from(proposal.tests)},
			    {"notes", json::value_from(plan.notes)},
			    {"skipped", std::move(skipped)},
			    {"skipped_total", plan.skipped.size()},
			    {"document", proposal.document}};
}

struct Evidence {
	std::vector<observe::Finding> findings;
	json::array node_errors;
	std::set<std::string> notes;

	void add_errors(const json::object &envelope)
	{
		for (const json::value &error : envelope.at("node_errors").as_array())
			if (std::ranges::none_of(node_errors, [&](const json::value &known) {
				    return known.at("node_id") == error.at("node_id");
			    }))
				node_errors.push_back(error);
	}
};

std::string findings_query(const std::string &type, std::int64_t since_s, std::uint32_t limit)
{
	return text("finding_type=", type, "&since=", since_s, "&limit=", limit);
}

Result<> collect_findings(const ProposalDependencies &deps, const api::Call &call, const std::string &type,
			  std::int64_t since_s, Evidence &evidence)
{
	api::Request request = call.request;
	request.query += '&' + findings_query(type, since_s, listed_finding_limit_count);
	const api::Response response = api::audit_findings(deps.services, deps.status.reports(),
							   {request, call.subject, {}, call.is_local}, true);
	const json::object envelope = json::parse(response.body).as_object();
	if (response.status != 200)
		return fail(ErrorKind::unavailable, std::string(envelope.at("error").as_string()));
	evidence.add_errors(envelope);
	std::set<std::string> keys;
	const auto add = [&](observe::Finding &finding) {
		if (keys.insert(observe::dedup_key(finding)).second)
			evidence.findings.push_back(std::move(finding));
	};
	for (const json::value &item : envelope.at("items").as_array())
		if (auto finding = observe::finding_of_json(json::serialize(item)))
			add(*finding);
	if (keys.size() < listed_finding_limit_count)
		return {};
	auto own = NW_TRY(deps.status.observer()->findings(
		{.types = {type}, .since_s = since_s, .limit = own_finding_limit_count}));
	std::ranges::for_each(own, add);
	if (own.size() == own_finding_limit_count || envelope.at("nodes_queried") != 1)
		evidence.notes.insert(text("Only the newest ", keys.size(), " findings of type ", type,
					   " were read, so rules may be missing."));
	return {};
}

Result<> keep_only(const std::vector<std::string> &ids, suggest::Plan &plan)
{
	if (ids.empty())
		return {};
	std::set<std::string> missing(ids.begin(), ids.end());
	std::erase_if(plan.rules, [&](const suggest::NewRule &rule) {
		return missing.erase(text(rule.group, '/', rule.id)) == 0;
	});
	if (missing.empty())
		return {};
	return fail(ErrorKind::not_found,
		    text("only: '", *missing.begin(), "' is not the GROUP/ID of a suggested rule"));
}

Result<json::object> suggestions(const ProposalDependencies &deps, const api::Call &call,
				 std::int64_t since_s, const suggest::Options &options)
{
	const auto unused = deps.rule_page(
		call, {.group = options.group, .unused_since_s = since_s, .limit = listed_limit_count});
	const auto base = NW_TRY(unused.and_then([&](const auto &) { return base_policy(deps, ""); }));
	(void)deps.status.observer()->flush(); // The traffic of the last second counts, too.
	Evidence evidence;
	evidence.add_errors(*unused);
	// One request for each type keeps a flood of one type from hiding the others. A query precedes its
	// connection, so the queries are read last.
	for (const char *type : {"l4_deny", "tls_deny", "icmp_deny", "dns_deny"})
		NW_TRY(collect_findings(deps, call, type, since_s, evidence));
	const auto active = deps.dns.active_rules();
	suggest::Plan plan = suggest::plan_from_findings(
		base.current, evidence.findings, options,
		[&](const Address &client) { return active && active->rules.is_site_resolver(client); });
	plan.notes.merge(evidence.notes);
	for (const json::value &note : unused->at("notes").as_array())
		plan.notes.insert(std::string(note.as_string()));
	auto response = keep_only(call.query_values("only"), plan).and_then([&] {
		return proposal_json(deps, base, std::move(plan), false);
	});
	if (response)
		response->insert({{"since", since_s},
				  {"unused", unused->at("items")},
				  {"unused_total", unused->at("total")},
				  {"partial", !evidence.node_errors.empty()},
				  {"node_errors", evidence.node_errors}});
	return response;
}

suggest::Connection read_connection(api::Fields &fields)
{
	std::string source, destination, hostname, protocol = "tcp";
	std::int64_t port = suggest::assumed_port;
	fields.required("source", source);
	fields.required("destination", destination);
	fields.optional("hostname", hostname);
	fields.optional("protocol", protocol);
	fields.optional("destination_port", port);
	const auto checked = [&]<typename Value>(std::string_view key, const Result<Value> &parsed) {
		if (!parsed)
			fields.refuse(text(key, ": ", parsed.error().what));
		return parsed.value_or(Value());
	};
	model::Packet packet{.source = checked("source", parse_address(source)),
			     .protocol = checked("protocol", parse_protocol(protocol)),
			     .source_port = suggest::assumed_source_port,
			     .destination_port = static_cast<std::uint16_t>(
				     checked("destination_port", parse_number(text(port), UINT16_MAX)))};
	packet.icmp_type = nw_echo_request(packet.protocol);
	const bool is_name = hosts::looks_like_name(destination);
	packet.destination = is_name ? model::placeholder_for(packet.source)
				     : checked("destination", parse_address(destination));
	if (!packet.is_of_one_family())
		fields.refuse("source and destination must both be IPv4 or both be IPv6");
	if (is_name)
		return {packet, checked("destination", hosts::parse_name(destination))};
	return {packet, hostname.empty() ? "" : checked("hostname", hosts::parse_name(hostname))};
}

// Finds the address of a hostname, and fails if something other than the policy denies the connection.
Result<> check_beyond_policy(const ProposalDependencies &deps, suggest::Connection &connection)
{
	model::Packet &packet = connection.packet;
	if (!connection.has_address() && !connection.hostname.empty())
		if (const auto probe =
			    deps.dns.probe({connection.hostname, packet.source.is_ipv4()}, packet.source)) {
			if (probe->reason == names::Reason::other_resolver ||
			    probe->reason == names::Reason::protected_address)
				return fail(ErrorKind::conflict, "no rule applies: " + probe->explanation());
			if (!probe->addresses.empty())
				packet.destination = probe->addresses.front();
		}
	if (const auto block = deps.status.block_of(packet))
		return fail(ErrorKind::conflict, text("no rule applies: ", block->subject,
						      " is blocked; see `neuwerkctl unblock`"));
	return {};
}

// A denied row shows the name that any client resolved last. If this client cannot resolve it, and the
// address is closed, then the client has connected by address.
void drop_foreign_name(const ProposalDependencies &deps, const suggest::Evaluator &current,
		       suggest::Connection &connection, suggest::Plan &plan)
{
	if (connection.hostname.empty() || current.lists.tables.is_watched(connection.hostname))
		return;
	const names::NameVerdict name =
		current.name_rules.evaluate(connection.packet.source, connection.hostname);
	if (name.is_allowed || name.is_by_name ||
	    names::has_any_resolver(current.name_rules, connection.packet.source))
		return;
	if (const auto now = deps.status.monitor().explain(connection.packet);
	    now && model::allows(now->explanation.verdict))
		return;
	plan.notes.insert(
		text("The client may not resolve ", connection.hostname, ", so the rule uses the address."));
	connection.hostname.clear();
}

} // namespace

api::Response suggest_rules(const ProposalDependencies &deps, const api::Call &call)
{
	QueryReader query(call);
	const std::int64_t since_s = query.number("since", deps.services.now_ms() / 1000 - default_window_s);
	const suggest::Options options{.group = query.text("group"),
				       .includes_denied = query.flag("denied"),
				       .uses_wildcards = query.flag("wildcards"),
				       .presets = query.flag("presets") ? suggest::Presets::used
									: suggest::Presets::offered};
	return query.refusal ? *query.refusal : json_response(suggestions(deps, call, since_s, options));
}

api::Response propose_rule(const ProposalDependencies &deps, const api::Call &call)
{
	api::Fields fields(call.request.body);
	suggest::Connection connection = read_connection(fields);
	const bool has_given_address = connection.has_address();
	std::string scope, draft;
	fields.optional("scope", scope, {"group", "client"});
	fields.optional("document", draft);
	bool shows_hostname = names::is_web_traffic(connection.packet);
	fields.optional("shows_hostname", shows_hostname);
	const auto base = fields.result().and_then([&] { return base_policy(deps, draft); });
	if (const auto checked =
		    base.and_then([&](const auto &) { return check_beyond_policy(deps, connection); });
	    !checked)
		return api::error_response(checked.error());
	suggest::Plan plan;
	if (has_given_address)
		drop_foreign_name(deps, base->current, connection, plan);
	// The deny of another name can close the address for a connection that shows none.
	if (has_given_address && !shows_hostname && base->current.allows(connection))
		connection.other_names = deps.dns.names_at(connection.packet);
	suggest::plan_rules(
		base->current, {connection},
		{.includes_denied = true, .overrides_denies = true, .is_for_client = scope == "client"},
		plan);
	if (plan.rules.empty())
		return api::error_response(409, plan.skipped.empty() ? "the policy already allows " +
									       connection.description()
								     : plan.skipped.begin()->first.reason);
	if (!connection.hostname.empty() && !deps.dns.is_on())
		plan.notes.insert("A hostname rule needs the DNS proxy, and this node has no dns.upstreams.");
	if (const hosts::Preset *preset = hosts::preset_with(connection.hostname);
	    preset && connection.hostname != preset->shared_host)
		plan.notes.insert(text(connection.hostname, " belongs to the preset @", preset->name, " (",
				       preset->description, "). Write '@", preset->name,
				       "' in hosts to allow its other hosts too."));
	return json_response(proposal_json(deps, *base, std::move(plan), true));
}

} // namespace neuwerk::daemon
