// bpf/classify.h, over tables that lie in no map.
#include "policy/classifier/compile.h"

#include "model/abi_address.h"
#include "path/question.h"

#include <algorithm>

namespace {

struct Question : nw_question {
	const neuwerk::policy::Classifier &classifier;
	const neuwerk::policy::IsGranted &is_granted;
};

const nw_policy_node *nw_asked_node(const nw_question *question, __u32 index)
{
	const auto &nodes = static_cast<const Question *>(question)->classifier.nodes;
	return index < nodes.size() ? &nodes[index] : nullptr;
}

const nw_decision *nw_asked_decision(const nw_question *question, __u32 index)
{
	const auto &decisions = static_cast<const Question *>(question)->classifier.decisions;
	return index < decisions.size() ? &decisions[index] : nullptr;
}

__u32 nw_asked_grants(const nw_question *question, __u32 head, const nw_tuple *)
{
	const auto &asked = *static_cast<const Question *>(question);
	for (const nw_decision &each : neuwerk::policy::granted_before(asked.classifier, head))
		if (asked.is_granted && asked.is_granted(each.group, each.grant_set))
			return static_cast<__u32>(&each - asked.classifier.decisions.data());
	return head;
}

} // namespace

#define NW_ENV_GLOBAL static
#include "classify.h"

namespace neuwerk::policy {

std::span<const nw_decision> granted_before(const Classifier &classifier, std::uint32_t ref)
{
	const std::span<const nw_decision> decisions = classifier.decisions;
	if (!(decisions[NW_REF_INDEX(ref)].flags & NW_DECISION_HAS_GRANTS))
		return {};
	const nw_decision &link = decisions[NW_REF_INDEX(ref) + 1];
	return decisions.subspan(link.rule, link.audit_rule - link.rule);
}

Ruling classify(const Classifier &classifier, const Values &values, const IsGranted &is_granted)
{
	Question question{{}, classifier, is_granted};
	std::ranges::copy(values, question.value);
	const std::uint32_t decision = nw_classify(&question, classifier.root, nullptr);
	return {decision, question.audit};
}

Values values_of(const Classifier &classifier, const model::Packet &packet)
{
	nw_tuple tuple{};
	tuple.source = model::to_abi(packet.source);
	tuple.destination = model::to_abi(packet.destination);
	tuple.protocol = packet.protocol;
	const bool has_ports = packet.protocol == NW_PROTOCOL_TCP || packet.protocol == NW_PROTOCOL_UDP;
	if (has_ports || nw_is_icmp(packet.protocol))
		tuple.source_port_be = NW_BE16(packet.source_port);
	if (has_ports)
		tuple.destination_port_be = NW_BE16(packet.destination_port);
	const IsGranted nothing;
	Question question{{}, classifier, nothing};
	nw_decide_fields(&tuple, packet.icmp_type, packet.icmp_code, question.value);
	if (classifier.families != 0)
		(void)nw_enter_families(&question, &tuple, classifier.families);
	return std::to_array(question.value);
}

nw_decision decision_at(std::span<const nw_decision> decisions, Ruling ruling)
{
	const auto [index, audit] = ruling;
	nw_decision decision = decisions[index];
	if (decision.flags & NW_DECISION_ASKS_AUDIT && decisions[audit].flags & NW_DECISION_AUDIT_DENY)
		decision = with_audit_deny(decision, decisions[audit]);
	decision.flags &= ~(NW_DECISION_HAS_GRANTS | NW_DECISION_ASKS_AUDIT);
	return decision;
}

} // namespace neuwerk::policy
