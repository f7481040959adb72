// Evaluates each active flow under the old and the new policy.
#include "controller/policy/ending_flows.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "path/packet.h"

#include <algorithm>
#include <optional>

namespace neuwerk::daemon {

// A TCP flow keeps its entry for a while after a reset, or after both sides have closed it.
constexpr std::string_view closed_state = "closing";

std::optional<model::Packet> first_packet_of(const v1::Flow &flow)
{
	const bool is_inbound = flow.direction() == "inbound";
	const bool is_forwarded = is_inbound && !flow.external_address().empty();
	const auto inside = parse_address(is_forwarded ? flow.external_address() : flow.inside_address());
	const auto remote = parse_address(flow.remote_address());
	const auto protocol = parse_protocol(flow.protocol());
	if (!inside || !remote || !protocol)
		return std::nullopt;
	model::Packet packet{.source = *inside,
			     .destination = *remote,
			     .protocol = *protocol,
			     .source_port = static_cast<std::uint16_t>(is_forwarded ? flow.external_port()
										    : flow.inside_port()),
			     .destination_port = static_cast<std::uint16_t>(flow.remote_port()),
			     .icmp_type = nw_echo_request(*protocol), // An echo request starts an ICMP flow.
			     .icmp_code = 0};
	if (is_inbound) {
		std::swap(packet.source, packet.destination);
		std::swap(packet.source_port, packet.destination_port);
	}
	return packet;
}

std::optional<nw_decision> inbound_decision(const policy::CompiledPolicy &policy, const v1::Flow &flow,
					    const model::Packet &first)
{
	if (flow.direction() != "inbound" && flow.direction() != "hairpin")
		return std::nullopt;
	const nw_decision decision = policy::walk_inbound(policy, first, !flow.external_address().empty());
	// A hairpin without a port forward goes to the mapping of another client.
	return flow.direction() == "inbound" || decision.verdict == NW_VERDICT_forwarded_in_xdp
		       ? std::optional(decision)
		       : std::nullopt;
}

Result<EndingFlows> count_ending_flows(PollerLink &poller, const Clock &clock,
				       const policy::CompiledPolicy &from, const policy::CompiledPolicy &to,
				       const WalkFlow &walk)
{
	const auto passes = [&](const policy::CompiledPolicy &policy, const model::Packet &query,
				const std::string &server_name) {
		return (walk ? walk(policy, query, server_name) : policy::walk(policy, query)).verdict ==
		       NW_VERDICT_forwarded_in_xdp;
	};
	const auto ends = [&](const v1::Flow &flow, const model::Packet &query) {
		const auto then = inbound_decision(from, flow, query),
			   now = inbound_decision(to, flow, query);
		if (!then)
			return passes(from, query, flow.server_name()) &&
			       !passes(to, query, flow.server_name());
		return then->verdict == NW_VERDICT_forwarded_in_xdp &&
		       (!now || now->verdict != then->verdict ||
			from.target_of(*then, query.destination_port) !=
				to.target_of(*now, query.destination_port));
	};
	const auto status =
		NW_TRY(poller.status()); // This call has a deadline, so it detects a stuck poller.
	EndingFlows count;
	const Instant end = clock.now() + flow_evaluation_timeout;
	v1::ListFlowsRequest question;
	question.set_limit(evaluated_flow_limit_count);
	NW_TRY(poller.list_flows(question, [&](const v1::Flow &flow) {
		if (const auto query = first_packet_of(flow)) {
			count.judged++;
			if (flow.state() != closed_state && ends(flow, *query) &&
			    count.ending++ < ending_example_limit_count)
				count.examples.emplace_back(*query, flow.server_name());
		}
		return clock.now() < end;
	}));
	count.active = std::max(status.active_flows(), count.judged);
	return count;
}

} // namespace neuwerk::daemon
