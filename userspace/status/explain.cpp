// Parses an explain request, evaluates it with the enforcing program, and renders the result.
#include "status/explain.h"

#include "base/address.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "hosts/syntax/entry.h"
#include "dns/rules/connection.h"
#include "model/verdicts.h"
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
			return tl::unexpected(checked.error());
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
	if (const auto &block = named.block)
		answer["block"] = {{"network", block->subject},
				   {"since", format_time(block->since_ms)},
				   {"until", format_time(block->until_ms)},
				   {"by", block->by},
				   {"reason", block->reason}};
	return answer;
}

// Resolves the name as the client would, and evaluates the packet to its first address.
Result<std::string> explain_by_name(NodeMonitor &node, const NameLookup *dns, model::Packet packet,
				    const std::string &name)
{
	const auto probe = dns ? dns->probe({name, packet.source.is_ipv4()}, packet.source)
			       : fail(ErrorKind::unavailable, "no policy is active yet");
	if (!probe)
		return tl::unexpected(probe.error());
	const names::NameRules &rules = probe->policy->rules;
	const bool is_resolved = !probe->addresses.empty();
	if (is_resolved)
		packet.destination = probe->addresses.front();
	std::vector<std::string_view> targets;
	for (const names::Alias &alias : probe->aliases)
		targets.push_back(alias.target);
	const NodeMonitor::Assumption assumed{probe->policy->generation,
					      names::grants_for(rules, packet.source, name, targets)};
	auto named = node.explain(packet, &assumed);
	if (!named)
		return tl::unexpected(named.error());
	const names::NameVerdict &verdict = probe->verdict;
	if (!verdict.is_allowed && (verdict.is_by_name || model::allows(named->explanation.verdict))) {
		named->explanation.verdict =
			verdict.rule == NW_NO_RULE ? NW_VERDICT_denied_by_group : NW_VERDICT_denied_by_rule;
		named->group = rules.group_name(verdict.group);
		named->rule = rules.rule_name(verdict.group, verdict.rule);
	}
	if (!is_resolved)
		named->way = {};
	boost::json::object answer = answer_of(*named);
	if (!is_resolved && answer["allowed"] == true) {
		answer["allowed"] = false;
		answer["why"] = dns->is_on() ? "the client gets no address for this name"
					     : "this node has no DNS proxy: dns.upstreams is not set";
	}
	answer["dns"] = {{"response", probe->response},
			 {"why", probe->explanation()},
			 {"address", is_resolved ? format_address(packet.destination) : ""}};
	return boost::json::serialize(answer);
}

} // namespace

Result<std::string> explain_packet(NodeMonitor &node, const NameLookup *dns, const std::string &body)
{
	v1::ExplainRequest request;
	if (!v1::from_json(body, request))
		return fail(ErrorKind::invalid_argument,
			    "invalid json: expected the source, destination, protocol and ports of a packet");
	const auto packet = packet_of(request);
	if (!packet)
		return tl::unexpected(packet.error());
	if (hosts::looks_like_name(request.destination())) {
		const auto name = hosts::parse_name(request.destination());
		return name ? explain_by_name(node, dns, *packet, *name)
			    : fail(ErrorKind::invalid_argument, "destination: " + name.error().what);
	}
	const auto named = node.explain(*packet);
	if (!named)
		return tl::unexpected(named.error());
	boost::json::object answer = answer_of(*named);
	if (dns) {
		answer["grants"] = grants_to_json(
			dns->grants({{}, packet->destination, packet->source, explained_grant_limit_count})
				.grants);
		answer["expired_grants"] =
			grants_to_json(dns->expired_grants(packet->destination, packet->source));
	}
	return boost::json::serialize(answer);
}

} // namespace neuwerk::daemon
