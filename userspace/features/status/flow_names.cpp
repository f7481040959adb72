// Evaluates the first packet of a flow again, because the flow table does not store its rule.
#include "features/status/flow_names.h"

#include "controller/policy/ending_flows.h"
#include "policy/dns/connection.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::daemon {

FlowNames::FlowNames(NodeMonitor &node, const NameLookup *dns)
    : dns_(dns), name_rules_(dns ? dns->active_rules() : nullptr)
{
	tables_ = node.active_tables(name_rules_ ? name_rules_->generation : node.active_policy().first);
}

// Without a shown name, every name that the client's group has resolved to the address can open it.
nw_decision FlowNames::decide(const model::Packet &packet, const telemetry::Hostname &name) const
{
	names::Attempt attempt{packet, name.text};
	const nw_decision by_name = names::predict(*tables_, name_rules_->rules, attempt).decision;
	if (by_name.verdict == NW_VERDICT_forwarded_in_xdp || name.source == telemetry::NameSource::observed)
		return by_name;
	const std::vector<std::string> others = dns_->names_at(packet);
	attempt.other_names = others;
	return names::predict(*tables_, name_rules_->rules, attempt).decision;
}

FlowNames::Names FlowNames::of(const v1::Flow &flow) const
{
	const auto packet = first_packet_of(flow);
	Names found{{flow.server_name(), telemetry::NameSource::observed}};
	if (flow.server_name().empty() && dns_ && packet)
		found.hostname = dns_->name_for(telemetry::listed_flow(*packet, flow.age_ms()));
	if (!packet || !tables_)
		return found;
	const auto inbound = inbound_decision(*tables_, flow, *packet);
	const nw_decision decision = inbound        ? *inbound
				     : !name_rules_ ? policy::walk(*tables_, *packet)
						    : decide(*packet, found.hostname);
	if (decision.verdict == NW_VERDICT_forwarded_in_xdp) {
		found.decider = model::Decider::of(decision);
		found.group = tables_->group_name(*found.decider);
		found.rule = tables_->rule_name(*found.decider);
	}
	return found;
}

std::optional<std::pair<std::string, std::string>>
rule_for_name(const NodeMonitor &node, const NameLookup &dns, std::uint32_t generation,
	      const model::Packet &packet, std::string_view name)
{
	const auto active = name.empty() ? nullptr : dns.active_rules();
	if (!active || active->generation != generation || !active->rules.has_hostname_rules())
		return std::nullopt;
	const auto tables = node.generations().enforced(generation);
	if (!tables)
		return std::nullopt;
	const names::Prediction found = names::predict(*tables, active->rules, {packet, name});
	if (found.is_inspected || !found.is_allowed_without_audit() || found.decision.grant_set == 0)
		return std::nullopt;
	const model::Decider decider = model::Decider::of(found.decision);
	return std::pair<std::string, std::string>(tables->group_name(decider), tables->rule_name(decider));
}

} // namespace neuwerk::daemon
