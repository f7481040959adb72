// Names the rule of a captured packet.
//
// 1. The record has the rule if XDP has evaluated the policy for this packet, or if a TLS rule has decided.
// 2. Otherwise the dry run evaluates the first packet of the flow, once for each policy generation.
// 3. The dry run cannot decide on a flow under TLS rules, which keeps the rule of its last record.
#pragma once

#include "abi/capture.h"
#include "controller/policy/policy_controller.h"
#include "dataplane/corridor.h"

#include <map>

namespace neuwerk::capture {

class RuleNames {
public:
	static constexpr std::size_t flow_limit_count = 65'536; // Then the cache starts again.

	RuleNames(dataplane::Enforcer &enforcer, const daemon::Generations &generations,
		  std::span<const dataplane::PortSpec> ports);

	// Returns "group/rule", only the group if a default has decided, or nothing.
	[[nodiscard]] std::string operator()(const nw_capture_record &record);
	// Fails if the active policy has no such group or rule.
	[[nodiscard]] Result<> check(const std::string &name) const;
	// Loads the dry run, which would otherwise delay the first packets.
	void prepare();

private:
	struct Flow {
		std::optional<std::uint32_t> generation;
		bool is_denied = false;
		std::string rule;
	};
	void evaluate(const nw_capture_record &record, Flow &flow);
	[[nodiscard]] std::string name_of(std::uint32_t generation, model::Decider decider) const;

	dataplane::Enforcer &enforcer_;
	const daemon::Generations &generations_;
	std::uint32_t outside_port_ = 0;
	std::map<std::array<std::uint64_t, sizeof(nw_tuple) / 8>, Flow> flows_;
};

} // namespace neuwerk::capture
