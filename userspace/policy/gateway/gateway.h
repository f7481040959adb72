// Compiles the parts of a policy that abi/gateway.h describes: inbound rules and the sources of NAT pools.
#pragma once

#include "abi/gateway.h"
#include "policy/model/policy.h"
#include "policy/classifier/classifier.h"

namespace neuwerk::policy {

// The sets of the rules must be resolved. A decision names {NW_INBOUND_GROUP, index}, or is dropped_no_flow.
[[nodiscard]] Result<Classifier> compile_inbound(std::span<const model::InboundRule> rules, Budget budget);
[[nodiscard]] nw_decision classify_inbound(const Classifier &diagram, const model::Packet &packet,
					   nw_inbound_kind kind);
// Returns for each rule whether it decides any packet.
[[nodiscard]] std::vector<bool> reached_inbound(const Classifier &diagram, std::size_t rule_count);
[[nodiscard]] nw_forward forward_of(const model::InboundRule &rule);

// These two write the diagram in the form that bpf/inbound.h searches.
void write_inbound_nodes(const Classifier &diagram, std::span<nw_policy_node> nodes);
void write_inbound_root(const Classifier &diagram, nw_gateway_policy &gateway);

// `policy` must be resolved. Fails with resource_exhausted beyond NW_NAT_RANGE_LIMIT.
[[nodiscard]] Result<std::vector<nw_nat_range>> nat_ranges_of(const model::Policy &policy,
							      std::span<const std::string> nat_groups);

} // namespace neuwerk::policy
