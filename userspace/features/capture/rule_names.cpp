// Evaluates flows with the dry run, and caches the results.
#include "features/capture/rule_names.h"

#include "abi/gateway.h"
#include "base/printable.h"
#include "base/text.h"
#include "policy/model/abi_address.h"
#include "policy/model/verdicts.h"
#include "path/packet.h"

namespace neuwerk::capture {

namespace {

bool is_denial(unsigned verdict)
{
	return verdict == NW_VERDICT_denied_by_rule || verdict == NW_VERDICT_denied_by_group ||
	       verdict == NW_VERDICT_denied_by_default || verdict == NW_VERDICT_denied_by_server_name ||
	       verdict == NW_VERDICT_dropped_flow_denied;
}

bool group_has_name(const policy::CompiledPolicy &policy, model::GroupNumber group, std::string_view name)
{
	const std::string prefix = text(policy.group_name({group, 0}), '/');
	if (!name.starts_with(prefix))
		return name == policy.group_name({group, 0}) ||
		       name == policy.group_name({group, NW_NO_RULE});
	name.remove_prefix(prefix.size());
	for (std::uint32_t rule = 0; !policy.rule_name({group, rule}).empty(); rule++)
		if (policy.rule_name({group, rule}) == name)
			return true;
	return name == policy.rule_name({group, NW_GRANT_RULE});
}

} // namespace

RuleNames::RuleNames(dataplane::Enforcer &enforcer, const daemon::Generations &generations,
		     std::span<const dataplane::PortSpec> ports)
    : enforcer_(enforcer), generations_(generations)
{
	for (std::uint32_t i = 0; i < ports.size(); i++)
		if (ports[i].side != NW_SIDE_INSIDE)
			outside_port_ = i;
}

void RuleNames::prepare()
{
	(void)enforcer_.explain({.source = ipv4(1), .destination = ipv4(1)});
}

std::string RuleNames::operator()(const nw_capture_record &record)
{
	const auto decider = model::Decider::of_words(record.group, record.rule);
	if (record.verdict == NW_VERDICT_dropped_external_source ||
	    record.verdict == NW_VERDICT_dropped_east_west)
		return ""; // Their decisions look like that of the default policy.
	if (record.tuple_kind == NW_TUPLE_NONE)
		return record.has_rule ? name_of(record.generation, decider) : "";
	if (flows_.size() >= flow_limit_count)
		flows_.clear();
	Flow single;
	Flow &flow = record.tuple_kind == NW_TUPLE_PACKET
			     ? single
			     : flows_[std::bit_cast<decltype(flows_)::key_type>(record.tuple)];
	if (record.has_rule)
		flow = {record.generation, is_denial(record.verdict), name_of(record.generation, decider)};
	else if (flow.generation != record.generation)
		evaluate(record, flow);
	// The two differ after a denial by server name.
	return flow.is_denied == is_denial(record.verdict) ? flow.rule : "";
}

void RuleNames::evaluate(const nw_capture_record &record, Flow &flow)
{
	const nw_tuple &tuple = record.tuple;
	const bool has_flow = record.tuple_kind != NW_TUPLE_PACKET;
	const model::Packet packet{model::from_abi(tuple.source),
				   model::from_abi(tuple.destination),
				   tuple.protocol,
				   NW_HOST16(tuple.source_port_be),
				   NW_HOST16(tuple.destination_port_be),
				   has_flow ? nw_echo_request(tuple.protocol) : record.icmp_type,
				   record.icmp_code};
	const auto answer = record.tuple_kind == NW_TUPLE_OUTBOUND
				    ? enforcer_.explain(packet)
				    : enforcer_.explain_on(has_flow ? outside_port_ : record.ingress, packet);
	flow.generation = record.generation;
	if (!answer || !answer->decided)
		return;
	flow.is_denied = model::verdict_fate(answer->decision.verdict) == "drop";
	// After a swap, the dry run has another policy than the one that the packet met.
	flow.rule = answer->generation == record.generation
			    ? name_of(answer->generation, model::Decider::of(answer->decision))
			    : "";
}

std::string RuleNames::name_of(std::uint32_t generation, model::Decider decider) const
{
	const auto policy = generations_.find(generation);
	if (!policy)
		return "";
	const std::string_view rule = policy->rule_name(decider);
	return text(policy->group_name(decider), rule.empty() ? "" : "/", rule);
}

Result<> RuleNames::check(const std::string &name) const
{
	if (const auto policy = generations_.find(enforcer_.generation())) {
		if (group_has_name(*policy, NW_NO_GROUP, name) ||
		    group_has_name(*policy, NW_INBOUND_GROUP, name))
			return {};
		for (std::size_t index = 0; index < policy->group_count(); index++)
			if (group_has_name(*policy, model::group_number_at(index), name))
				return {};
	}
	return fail(ErrorKind::invalid_argument, text("invalid rule value: ", printable(name),
						      ": the active policy has no such group or group/rule"));
}

} // namespace neuwerk::capture
