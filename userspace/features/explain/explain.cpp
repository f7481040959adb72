// Parses an explain request, evaluates it with the enforcing program, and renders the result.
#include "features/explain/explain.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/url.h"
#include "policy/dns/any_resolver.h"
#include "policy/dns/checks.h"
#include "policy/inspection/reason.h"
#include "policy/model/verdicts.h"
#include "path/grant.h"
#include "controller/sets/named/set_matches.h"
#include "proto/message_json.h"

#include "neuwerk/v1/control.pb.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t explained_grant_limit_count = 20;

Result<> check_number(const char *what, std::uint32_t value, std::uint32_t max)
{
	if (value > max)
		return fail(ErrorKind::invalid_argument, text(what, ": ", value, " is above ", max));
	return {};
}

Result<model::Packet> packet_of(const v1::ExplainRequest &request)
{
	const auto source = parse_address(request.source());
	if (!source)
		return fail(ErrorKind::invalid_argument, "source: " + source.error().what);
	const auto destination = hosts::looks_like_name(request.destination())
					 ? model::placeholder_for(*source)
					 : parse_address(request.destination());
	if (!destination)
		return fail(ErrorKind::invalid_argument, "destination: " + destination.error().what);
	const auto protocol = parse_protocol(request.protocol());
	if (!protocol)
		return fail(ErrorKind::invalid_argument, "protocol: " + protocol.error().what);
	for (const auto &checked : {check_number("source_port", request.source_port(), 65535),
				    check_number("destination_port", request.destination_port(), 65535),
				    check_number("icmp_type", request.icmp_type(), 255),
				    check_number("icmp_code", request.icmp_code(), 255)})
		if (!checked)
			return std::unexpected(checked.error());
	return model::Packet{.source = *source,
			     .destination = *destination,
			     .protocol = *protocol,
			     .source_port = static_cast<std::uint16_t>(request.source_port()),
			     .destination_port = static_cast<std::uint16_t>(request.destination_port()),
			     .icmp_type = static_cast<std::uint8_t>(request.icmp_type()),
			     .icmp_code = static_cast<std::uint8_t>(request.icmp_code())};
}

// `policy_allows` is what the policy says; `allowed` is what happens.
boost::json::object answer_of(const NamedExplanation &named)
{
	const auto &stop = named.way.stop;
	const nw_verdict evaluated = named.explanation.verdict, verdict = stop ? stop->verdict : evaluated;
	const bool policy_allows = model::allows(evaluated) ||
				   (evaluated == NW_VERDICT_passed_to_kernel && named.explanation.decided);
	v1::ExplainReply reply;
	reply.set_verdict(std::string(model::verdict_name(verdict)));
	if (stop)
		reply.set_why(stop->why);
	else if (named.is_unwritten && evaluated == NW_VERDICT_denied_by_default)
		reply.set_why("no policy has been applied yet: all traffic is denied");
	else if (named.rejects && evaluated == NW_VERDICT_denied_by_default)
		reply.set_why("no group decided and default_policy is reject");
	else
		reply.set_why(std::string(model::verdict_why(verdict)));
	reply.set_allowed((policy_allows || evaluated == NW_VERDICT_passed_to_kernel) && !stop);
	reply.set_generation(named.explanation.generation);
	reply.set_revision(named.revision);
	reply.set_group(named.group);
	reply.set_rule(named.rule);
	if (policy_allows && named.explanation.decided &&
	    (named.explanation.decision.flags & NW_DECISION_RAW_DENY))
		reply.set_mode("audited");
	reply.set_audit(named.audit);
	boost::json::object answer = boost::json::parse(v1::to_json(reply)).as_object();
	answer["policy_allows"] = policy_allows;
	answer["ingress"] = named.way.ingress;
	answer["egress"] = named.way.egress;
	answer["gateway"] = named.way.gateway;
	answer["external_address"] = named.way.external_address;
	answer["grants"] = boost::json::array();
	if (named.rejects)
		answer["rejected"] = true;
	if (named.target)
		answer["forward_to"] = format_endpoint(*named.target);
	if (const auto &block = named.block)
		answer["block"] = {{"network", block->subject},
				   {"since", format_time(block->since_ms)},
				   {"until", format_time(block->until_ms)},
				   {"by", block->by},
				   {"reason", block->reason}};
	return answer;
}

// `lacks_ca` is false for plain HTTP.
void add_inspection(boost::json::object &answer, const names::Prediction &prediction, bool lacks_ca)
{
	if (lacks_ca && prediction.is_intercepted && answer["allowed"] == true) {
		answer["allowed"] = false;
		answer["verdict"] = model::verdict_name(NW_VERDICT_dropped_no_proxy);
		answer["why"] = inspection::row_of(inspection::Reason::no_ca).why;
	}
	if (prediction.is_inspected)
		answer["inspection"] = {{"intercepted", prediction.is_intercepted},
					{"needs_certificate", prediction.needs_certificate},
					{"needs_response", prediction.needs_response},
					{"reason", prediction.reason}};
	if (!prediction.injections.empty())
		answer["inspection"].as_object()["injections"] =
			boost::json::array(prediction.injections.begin(), prediction.injections.end());
}

void add_expired_rule(boost::json::object &answer, const std::optional<ExpiredRule> &found)
{
	// An active rule can have the same id.
	if (found && (answer["group"] != found->group.c_str() || answer["rule"] != found->rule.c_str()))
		answer["expired_rule"] = {{"group", found->group},
					  {"rule", found->rule},
					  {"action", found->allows ? "allow" : "deny"},
					  {"expired_at", format_time_s(found->expired_s)}};
}

// The policy allows the name, but the client has no address to send a packet to.
void explain_no_address(const NameLookup &dns, const names::Probe &probe, boost::json::object &answer)
{
	answer["allowed"] = false;
	answer["verdict"] = "no_address";
	answer["why"] = !dns.is_on() ? "this node has no DNS proxy: dns.upstreams is not set"
			: probe.response == "NXDOMAIN" ? "the name does not exist"
						       : "the client gets no address for this name";
}

void add_sets(boost::json::object &answer, const NamedSets *sets, const NamedExplanation &named,
	      const model::Packet &packet, std::string_view name)
{
	for (const SetMatch &match :
	     sets ? set_matches(*sets, packet, name, named.group, named.rule) : std::vector<SetMatch>())
		answer.emplace("sets", boost::json::array())
			.first->value()
			.get_array()
			.push_back(
				{{"set", match.set},
				 {"side", match.side},
				 {"entry", match.entry},
				 {"origin", match.origin},
				 {"expires", match.expires_s == model::never_s
						     ? boost::json::value()
						     : boost::json::value(format_time_s(match.expires_s))}});
}

// Takes the method and the headers out of the request, and puts the parts of a URL in its place.
Result<std::optional<model::HttpCall>> take_call(boost::json::object &request)
{
	const auto refuse = [](std::string what) {
		return fail(ErrorKind::invalid_argument, std::move(what));
	};
	const boost::json::value method = request["method"], headers = request["headers"];
	request.erase("method");
	request.erase("headers");
	const boost::json::value *to = request.if_contains("destination");
	if (!to || !to->is_string() || !hosts::looks_like_url(to->get_string())) {
		if (!method.is_null() || !headers.is_null())
			return refuse("method and headers need a URL as the destination");
		return std::nullopt;
	}
	const auto url = hosts::parse_url(to->get_string());
	if (!url)
		return refuse("destination: " + url.error().what);
	if (!method.is_null() && !(method.is_string() && hosts::is_http_token(method.get_string())))
		return refuse("method: expected an HTTP method, such as GET");
	model::HttpCall call{url->is_https, method.is_null() ? "GET" : method.get_string().c_str(),
			     url->target};
	if (!headers.is_null() && !headers.is_object())
		return refuse("headers: expected an object");
	for (const auto &[name, value] : headers.is_null() ? boost::json::object() : headers.get_object()) {
		if (!value.is_string() || !hosts::is_http_token(name))
			return refuse("headers: each needs a name without spaces or colons, and a text");
		if (lower(name) == "host")
			return refuse("headers: the URL gives the Host, so put that name into the URL");
		call.headers.emplace_back(lower(name), std::string_view(value.get_string()));
	}
	request["destination"] = url->host;
	request["protocol"] = "tcp";
	request["destination_port"] = url->port;
	return call;
}

struct NameOfAddress {
	std::string name; // empty: none was given
	std::optional<bool> is_shown;
};

// Takes `hostname` and `shows_hostname` out of the request.
Result<NameOfAddress> take_hostname(boost::json::object &request)
{
	const boost::json::value name = request["hostname"], is_shown = request["shows_hostname"];
	request.erase("hostname");
	request.erase("shows_hostname");
	if (!is_shown.is_null() && (!is_shown.is_bool() || name.is_null()))
		return fail(ErrorKind::invalid_argument,
			    "shows_hostname: expected true or false, and a hostname");
	if (name.is_null())
		return NameOfAddress();
	auto parsed = name.is_string() ? hosts::parse_name(name.get_string())
				       : fail(ErrorKind::invalid_argument, "expected a text");
	if (!parsed)
		return fail(ErrorKind::invalid_argument, "hostname: " + parsed.error().what);
	return NameOfAddress{std::move(*parsed),
			     is_shown.is_bool() ? std::optional(is_shown.get_bool()) : std::nullopt};
}

// A client with another resolver creates no grant. Unless it shows the name, its address alone decides.
void explain_without_query(NodeMonitor &node, const model::Packet &packet, bool is_resolved,
			   boost::json::object &answer)
{
	const auto by_address = is_resolved ? node.explain(packet) : fail(ErrorKind::not_found, "no address");
	const bool is_open = by_address && model::allows(by_address->explanation.verdict);
	if (answer["allowed"] == true && by_address && !is_open) {
		answer["allowed"] = false;
		answer["why"] =
			"no lookup of this node has opened the address, and only TLS and HTTP show a name";
		answer["hint"] = "with any_resolver, other protocols need an exact name in hosts; for TLS or "
				 "HTTP on this port, explain a URL";
	} else if (answer["policy_allows"] == false && (is_open || !is_resolved)) {
		answer["hint"] = "if the client uses another resolver and shows no name, the address "
				 "decides: explain that address";
	}
}

// The rules allow the packets, but no rule lets the client resolve the name. No default denies anything then.
void explain_unresolved(const names::NameRules &rules, const names::NameVerdict &verdict,
			boost::json::object &answer)
{
	const std::string cause =
		rules.has_packet_order() ? "no allow rule for the client has it in hosts"
		: verdict.group == NW_NO_GROUP
			? "in the first-group order, a client without a group resolves no name"
			: text("in the first-group order, only a hostname rule of group '",
			       rules.group_name(verdict.group), "' can allow it");
	answer["why"] = "the rules allow the connection, but the DNS proxy refuses the name: " + cause;
	answer["hint"] = rules.has_packet_order()
				 ? "add an allow rule with this name in hosts"
				 : "remove dns_order: first_group from the policy, so that the DNS "
				   "proxy follows the same rules as packets";
	answer["dns"].get_object()["only_cause"] = true;
}

// Resolves the name as the client would.
Result<names::Probe> probe_of(const ExplainSources &sources, const std::string &name, const Address &client)
{
	return sources.dns ? sources.dns->probe({name, client.is_ipv4()}, client)
			   : fail(ErrorKind::unavailable, "no policy is active yet");
}

// Evaluates the packet to the first address of the probe, unless it has one.
// `other_names` are as in names::Attempt.
Result<std::string> explain_by_name(const ExplainSources &sources, model::Packet packet,
				    const std::string &name, const names::Probe &probe,
				    const model::HttpCall *call,
				    std::span<const std::string> other_names = {})
{
	const auto &[node, dns, sets, expired_rules, lacks_ca] = sources;
	const names::NameRules &rules = probe.policy->rules;
	const bool is_resolved = !probe.addresses.empty();
	if (is_resolved && packet.destination == model::placeholder_for(packet.source))
		packet.destination = probe.addresses.front();
	std::vector<std::string_view> targets;
	for (const names::Alias &alias : probe.aliases)
		targets.push_back(alias.target);
	names::Prediction prediction{};
	const auto decide = [&](const policy::CompiledPolicy &tables) {
		prediction = names::predict(
			tables, rules,
			{.packet = packet,
			 .name = name,
			 .call = call,
			 .alias_targets = targets,
			 .other_names = probe.verdict.denies ? decltype(other_names)() : other_names});
		return prediction.decision;
	};
	const NodeMonitor::Assumption assumed{probe.policy->generation, decide};
	auto named = NW_TRY(node.explain(packet, &assumed));
	const names::NameVerdict &verdict = probe.verdict;
	// The proxy's own verdict also covers aliases, and XDP's verdict also covers blocked addresses.
	const auto denial = names::query_denial(verdict, model::allows(named.explanation.verdict));
	if (denial) {
		named.explanation.verdict = static_cast<nw_verdict>(denial->verdict);
		named.rejects = false; // The DNS proxy refuses the name, so no packet is sent.
		named.group = rules.group_name(verdict.group);
		named.rule = rules.rule_name(verdict.group, verdict.rule);
	}
	if (!is_resolved)
		named.way = {};
	boost::json::object answer = answer_of(named);
	if (!is_resolved && answer["allowed"] == true)
		explain_no_address(*dns, probe, answer);
	if (!call && !names::is_web_traffic(packet) && names::has_any_resolver(rules, packet.source))
		explain_without_query(node, packet, is_resolved, answer);
	add_inspection(answer, prediction, lacks_ca && names::is_tls({packet, name, call}));
	add_expired_rule(answer, expired_rules.of_outbound({packet, name, call, targets}));
	add_sets(answer, sets, named, packet, name);
	answer["dns"] = {{"response", probe.response},
			 {"why", probe.explanation()},
			 {"address", is_resolved ? format_address(packet.destination) : ""}};
	if (const std::string hint = names::private_address_hint(rules, packet, name);
	    !hint.empty() && !prediction.is_allowed_without_audit())
		answer["hint"] = hint;
	if (denial && verdict.rule == NW_NO_RULE && !named.way.stop)
		explain_unresolved(rules, verdict, answer);
	return boost::json::serialize(answer);
}

// Returns the verdict on a ClientHello without a server name, if the names of the address do not admit one.
std::optional<names::Prediction> predict_nameless(const policy::CompiledPolicy &tables,
						  const names::NameRules &rules, const NameLookup &dns,
						  const model::Packet &packet, const model::HttpCall *call)
{
	std::optional<names::Prediction> refused;
	for (const names::Grant &grant :
	     dns.grants({{}, packet.destination, packet.source, explained_grant_limit_count}).grants) {
		const names::Prediction named = names::predict(tables, rules, {packet, grant.name, call});
		const names::Prediction nameless = names::predict(
			tables, rules,
			{.packet = packet, .name = grant.name, .call = call, .hides_name = true});
		if (nameless.is_allowed_without_audit())
			return std::nullopt;
		if (named.decision.flags & NW_DECISION_CHECKS_NAME && named.is_allowed_without_audit())
			refused = nameless;
	}
	return refused;
}

// A client that is given an address sends no server name. Only a URL says that the client uses TLS.
void explain_nameless(NodeMonitor &node, const NameLookup &dns, const model::Packet &packet,
		      const model::HttpCall *call, boost::json::object &answer)
{
	const auto active = dns.active_rules();
	const auto tables = active ? node.active_tables(active->generation) : std::nullopt;
	const auto refused =
		tables ? predict_nameless(*tables, active->rules, dns, packet, call) : std::nullopt;
	if (!refused)
		return;
	const std::string_view why = inspection::row_of(inspection::Reason::no_server_name).why;
	const bool is_denied = !model::allows(refused->decision.verdict);
	answer["hint"] =
		text("TLS without a server name ", is_denied ? "is" : "would be",
		     " denied: allow the address, or set allow_without_sni: true on the hostname rule");
	if (!call)
		return;
	if (is_denied) {
		answer["allowed"] = answer["policy_allows"] = false;
		answer["verdict"] = model::verdict_name(NW_VERDICT_denied_by_server_name);
		answer["why"] = why.substr(0, why.find(';'));
	} else {
		answer["mode"] = "audited";
	}
}

// A hostname rule counts with the name that last resolved to the address.
std::optional<ExpiredRule> expired_rule_of(const ExplainSources &sources, const NamedExplanation &named,
					   const model::Packet &packet, const model::HttpCall *call)
{
	const nw_verdict verdict = named.explanation.verdict;
	if (verdict == NW_VERDICT_dropped_no_flow || verdict == NW_VERDICT_dropped_own_address ||
	    verdict == NW_VERDICT_dropped_external_source || named.group == model::inbound_group_id)
		return sources.expired_rules.of_inbound(packet);
	const std::string name = sources.dns ? sources.dns->name_of(packet.destination) : "";
	auto found = sources.expired_rules.of_outbound({packet, name, call});
	return found || model::allows(verdict) ? found
					       : sources.expired_rules.of_outbound({packet, {}, call});
}

// A TLS rule sees a client without a server name, unless only a grant of the address leads to the rule.
Result<std::string> explain_by_address(const ExplainSources &sources, const model::Packet &packet,
				       const model::HttpCall *call)
{
	const auto &[node, dns, sets, expired_rules, lacks_ca] = sources;
	auto named = node.explain(packet);
	names::Prediction prediction{};
	const auto active = dns ? dns->active_rules() : nullptr;
	if (named && active && !named->explanation.decided && model::allows(named->explanation.verdict)) {
		const auto decide = [&](const policy::CompiledPolicy &tables) {
			prediction = names::predict(tables, active->rules, {packet, {}, call});
			if (!prediction.is_inspected)
				prediction = names::predict(tables, active->rules,
							    {packet, dns->name_of(packet.destination), call});
			return prediction.decision;
		};
		const NodeMonitor::Assumption assumed{active->generation, decide};
		named = node.explain(packet, &assumed);
	}
	if (!named)
		return std::unexpected(named.error());
	boost::json::object answer = answer_of(*named);
	add_inspection(answer, prediction, lacks_ca && names::is_tls({packet, {}, call}));
	add_expired_rule(answer, expired_rule_of(sources, *named, packet, call));
	add_sets(answer, sets, *named, packet, dns ? dns->name_of(packet.destination) : "");
	if (dns) {
		answer["grants"] = grants_to_json(
			dns->grants({{}, packet.destination, packet.source, explained_grant_limit_count})
				.grants);
		answer["expired_grants"] =
			grants_to_json(dns->expired_grants(packet.destination, packet.source));
		if (const std::string hint = dns->hint_for(packet);
		    !hint.empty() && named->explanation.decided &&
		    named->explanation.decision.flags & NW_DECISION_RAW_DENY)
			answer["hint"] = hint;
		if (answer["allowed"] == true && packet.destination_port == NW_PORT_HTTPS &&
		    (!call || call->is_https))
			explain_nameless(node, *dns, packet, call, answer);
	}
	return boost::json::serialize(answer);
}

// The connection shows a name for which no known answer has its address, so only other names can open it.
Result<std::string> explain_unresolved_name(const ExplainSources &sources, const names::GrantPolicy &active,
					    const names::Attempt &resolved,
					    std::span<const std::string> other_names)
{
	names::Prediction prediction{};
	bool lacks_only_address = false;
	const auto decide = [&](const policy::CompiledPolicy &tables) {
		names::Attempt attempt = resolved;
		attempt.is_unresolved = true;
		attempt.other_names = other_names;
		prediction = names::predict(tables, active.rules, attempt);
		lacks_only_address =
			!prediction.is_allowed_without_audit() &&
			names::predict(tables, active.rules, resolved).is_allowed_without_audit();
		return prediction.decision;
	};
	const NodeMonitor::Assumption assumed{active.generation, decide};
	const auto named = NW_TRY(sources.node.explain(resolved.packet, &assumed));
	boost::json::object answer = answer_of(named);
	add_inspection(answer, prediction, sources.lacks_ca && names::is_tls(resolved));
	add_expired_rule(answer, sources.expired_rules.of_outbound(resolved));
	add_sets(answer, sources.sets, named, resolved.packet, resolved.name);
	if (lacks_only_address) {
		answer["policy_allows"] = true;
		answer[answer["allowed"] == true ? "hint" : "why"] = text(
			"the policy allows ", resolved.name, ", but no DNS answer for it has this address");
	}
	return boost::json::serialize(answer);
}

// Many names share an address. A connection that shows one is evaluated by that name, and any other by all.
Result<std::string> explain_at_address(const ExplainSources &sources, model::Packet packet,
				       const NameOfAddress &given, const model::HttpCall *call)
{
	const NameLookup &dns = *sources.dns;
	const std::vector<std::string> names = dns.names_at(packet);
	const auto probe = NW_TRY(probe_of(sources, given.name, packet.source));
	if (!given.is_shown.value_or(call || names::is_web_traffic(packet)))
		return explain_by_name(sources, packet, given.name, probe, call, names);
	const auto has_name = [&](const names::Grant &grant) { return grant.name == given.name; };
	// A rule that denies the name does so at every address.
	if (std::ranges::contains(probe.addresses, packet.destination) ||
	    std::ranges::contains(names, given.name) ||
	    (!probe.verdict.is_allowed && probe.verdict.is_by_name) ||
	    std::ranges::any_of(dns.expired_grants(packet.destination, packet.source), has_name))
		return explain_by_name(sources, packet, given.name, probe, call);
	if (given.is_shown && !names::has_any_resolver(probe.policy->rules, packet.source))
		return explain_unresolved_name(sources, *probe.policy, {packet, given.name, call}, names);
	// The client or the node resolves the name again.
	packet.destination = model::placeholder_for(packet.source);
	return explain_by_name(sources, packet, given.name, probe, call);
}

} // namespace

Result<std::string> explain_packet(const ExplainSources &sources, const std::string &body)
{
	boost::system::error_code failure;
	boost::json::value written = boost::json::parse(body, failure);
	const auto call = NW_TRY(written.is_object() ? take_call(written.get_object()) : std::nullopt);
	const auto given =
		NW_TRY(written.is_object() ? take_hostname(written.get_object()) : NameOfAddress());
	v1::ExplainRequest request;
	if (!v1::from_json(call || !given.name.empty() ? boost::json::serialize(written) : body, request))
		return fail(ErrorKind::invalid_argument,
			    "invalid json: expected the source, destination, protocol and ports of a packet");
	const auto packet = NW_TRY(packet_of(request));
	const model::HttpCall *sent = call ? &*call : nullptr;
	if (!given.name.empty() && hosts::looks_like_name(request.destination()))
		return fail(ErrorKind::invalid_argument, "hostname: the destination must be an address");
	if (!given.name.empty() && sources.dns)
		return explain_at_address(sources, packet, given, sent);
	if (!hosts::looks_like_name(request.destination()))
		return explain_by_address(sources, packet, sent);
	const auto name = hosts::parse_name(request.destination());
	if (!name)
		return fail(ErrorKind::invalid_argument, "destination: " + name.error().what);
	const auto probe = NW_TRY(probe_of(sources, *name, packet.source));
	return explain_by_name(sources, packet, *name, probe, sent);
}

} // namespace neuwerk::daemon
