// Counts the active flows that another policy would end.
#pragma once

#include "base/clock.h"
#include "controller/supervision/poller_client.h"
#include "policy/policy.h"

#include <cstdint>

namespace neuwerk::daemon {

inline constexpr std::uint32_t evaluated_flow_limit_count = 100'000;
inline constexpr std::size_t ending_example_limit_count = 20;
inline constexpr Duration flow_evaluation_timeout = std::chrono::seconds(1);

// Evaluates one flow. An empty function assumes that there are no DNS grants.
using WalkFlow = std::function<nw_decision(const policy::CompiledPolicy &, const model::Packet &,
					   const std::string &server_name)>;

[[nodiscard]] std::optional<model::Packet> first_packet_of(const v1::Flow &flow);
// Returns nullopt for a flow that no inbound rule admitted.
[[nodiscard]] std::optional<nw_decision> inbound_decision(const policy::CompiledPolicy &policy,
							  const v1::Flow &flow, const model::Packet &first);

struct EndingFlows {
	std::uint64_t active = 0;
	std::uint64_t judged = 0; // A sample in hash order, if the limits above prevent evaluating all flows.
	std::uint64_t ending = 0; // They are open, and `from` lets them pass, `to` does not
	std::vector<std::pair<model::Packet, std::string>> examples = {}; // ending flows, with hostnames
};
// Fails with unavailable when no poller answers.
[[nodiscard]] Result<EndingFlows> count_ending_flows(PollerLink &poller, const Clock &clock,
						     const policy::CompiledPolicy &from,
						     const policy::CompiledPolicy &to,
						     const WalkFlow &walk = {});

} // namespace neuwerk::daemon
