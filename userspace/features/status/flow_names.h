// Finds the hostname of a flow, and the rule of the active policy that allows it.
#pragma once

#include "features/dns/name_lookup.h"
#include "features/status/node_monitor.h"

namespace neuwerk::daemon {

// Keeps the policy that was active at its construction. Do not construct it on the control thread.
class FlowNames {
public:
	FlowNames(NodeMonitor &node, const NameLookup *dns);

	// A name is empty if it is not known. The views live as long as this object.
	struct Names {
		telemetry::Hostname hostname;
		std::string_view group, rule;
		std::optional<model::Decider> decider = {};
	};
	[[nodiscard]] Names of(const v1::Flow &flow) const;

private:
	[[nodiscard]] nw_decision decide(const model::Packet &packet, const telemetry::Hostname &name) const;

	const NameLookup *dns_;
	std::optional<policy::CompiledPolicy> tables_;
	std::shared_ptr<const names::GrantPolicy> name_rules_; // of the same generation, or null
};

// The event of a flow has the first rule that opened its address, perhaps for another name. This returns the
// group and the rule that allow `name`. It returns nullopt if the event's rule holds, or if another
// generation is active. Safe from every thread.
[[nodiscard]] std::optional<std::pair<std::string, std::string>>
rule_for_name(const NodeMonitor &node, const NameLookup &dns, std::uint32_t generation,
	      const model::Packet &packet, std::string_view name);

} // namespace neuwerk::daemon
