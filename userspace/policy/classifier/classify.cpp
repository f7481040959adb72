// Runs bpf/classify.h on tables in ordinary memory.
#include "policy/classifier/compile.h"

#include "abi/verdict.h"
#include "policy/model/abi_address.h"
#include "path/inspect.h"
#include "path/question.h"

#include <algorithm>

namespace {

using Decisions = std::span<const nw_decision>;

struct Question : nw_question {
	neuwerk::policy::TableView tables;
	const neuwerk::policy::IsGranted &is_granted;
	mutable Decisions linked = {}; // the decisions linked before the head that was found
	mutable std::optional<nw_set_membership> membership = {};
};

// Another process may be writing the tables, so the link is checked.
Decisions linked_to(Decisions decisions, std::uint32_t head)
{
	if (head + 1 >= decisions.size() || !(decisions[head].flags & NW_DECISION_HAS_GRANTS))
		return {};
	const nw_decision link = decisions[head + 1];
	if (link.rule > link.audit_rule || link.audit_rule > decisions.size())
		return {};
	return decisions.subspan(link.rule, link.audit_rule - link.rule);
}

const nw_policy_node *nw_table_node(const nw_question *question, __u32 index)
{
	const auto &nodes = static_cast<const Question *>(question)->tables.nodes;
	return index < nodes.size() ? &nodes[index] : nullptr;
}

const nw_decision *nw_table_decision(const nw_question *question, __u32 index)
{
	const auto &decisions = static_cast<const Question *>(question)->tables.decisions;
	return index < decisions.size() ? &decisions[index] : nullptr;
}

__u32 nw_table_grants(const nw_question *question, __u32 head, const nw_tuple *)
{
	const auto &asked = *static_cast<const Question *>(question);
	asked.linked = linked_to(asked.tables.decisions, head);
	if (!asked.is_granted)
		return head;
	for (const nw_decision &each : asked.linked)
		if (!nw_only_reports(&each) && asked.is_granted(each.group, each.grant_set))
			return static_cast<__u32>(&each - asked.tables.decisions.data());
	return head;
}

__u32 nw_table_inspection(const nw_question *question, __u32 head, const nw_tuple *)
{
	const auto &asked = *static_cast<const Question *>(question);
	const nw_decision *link = nw_table_decision(question, head + 1);
	if (!link || !(link->flags & NW_LINK_HAS_TLS))
		return 0;
	__u32 inspection = 0;
	for (const nw_decision &each : linked_to(asked.tables.decisions, head))
		if (nw_tls_inspection(&each) && nw_precedes(&each, asked.order) &&
		    (nw_needs_no_grant(&each) || nw_takes_any_resolver(&each) ||
		     (asked.is_granted && asked.is_granted(each.group, each.grant_set))))
			inspection |= nw_tls_inspection(&each);
	return inspection;
}

const nw_set_membership *nw_table_membership(const nw_question *question, const nw_address *address)
{
	const auto &asked = *static_cast<const Question *>(question);
	return &asked.membership.emplace(asked.tables.sets.sets_of(neuwerk::model::from_abi(*address)));
}

nw_tuple tuple_of(const neuwerk::model::Packet &packet)
{
	nw_tuple tuple{};
	tuple.source = neuwerk::model::to_abi(packet.source);
	tuple.destination = neuwerk::model::to_abi(packet.destination);
	tuple.protocol = packet.protocol;
	const bool has_ports = packet.protocol == NW_PROTOCOL_TCP || packet.protocol == NW_PROTOCOL_UDP;
	if (has_ports || nw_is_icmp(packet.protocol))
		tuple.source_port_be = NW_BE16(packet.source_port);
	if (has_ports)
		tuple.destination_port_be = NW_BE16(packet.destination_port);
	return tuple;
}

} // namespace

#define NW_ENV_GLOBAL static
#include "classify.h"

namespace neuwerk::policy {

std::vector<nw_decision> granted_before(const Classifier &classifier, std::uint32_t ref)
{
	std::vector<nw_decision> deciding;
	std::ranges::copy_if(linked_to(classifier.decisions, NW_REF_INDEX(ref)), std::back_inserter(deciding),
			     [](const nw_decision &each) { return !nw_only_reports(&each); });
	return deciding;
}

Ruling classify(const Classifier &classifier, const Values &values, const IsGranted &is_granted,
		const model::Packet *packet)
{
	const nw_tuple tuple = packet ? tuple_of(*packet) : nw_tuple{};
	Question question{{},
			  {classifier.nodes, classifier.decisions, classifier.root,
			   packet ? classifier.sets : sets::SetTables()},
			  is_granted};
	std::ranges::copy(values, question.value);
	const std::uint32_t decision = nw_classify(&question, classifier.root, &tuple);
	return {decision, question.audit, question.inspection};
}

Values values_of(const Classifier &classifier, const model::Packet &packet)
{
	const nw_tuple tuple = tuple_of(packet);
	const IsGranted nothing;
	Question question{
		{}, {classifier.nodes, classifier.decisions, classifier.root, classifier.sets}, nothing};
	nw_decide_fields(&tuple, packet.icmp_type, packet.icmp_code, question.value);
	if (classifier.families != 0)
		(void)nw_enter_families(&question, &tuple, classifier.families);
	return std::to_array(question.value);
}

std::vector<nw_decision> reachable_decisions(const TableView &tables, const model::Packet &packet)
{
	const nw_tuple tuple = tuple_of(packet);
	const IsGranted nothing;
	Question question{{}, tables, nothing};
	nw_decide_fields(&tuple, packet.icmp_type, packet.icmp_code, question.value);
	if (NW_REF_FIELD(tables.root) != NW_FIELD_FAMILIES && !packet.source.is_ipv4())
		return {{NW_VERDICT_dropped_external_source, 0, NW_NO_GROUP, NW_NO_RULE, NW_NO_GROUP, 0,
			 NW_NO_RULE}};
	const nw_decision *last = nw_table_decision(&question, nw_classify(&question, tables.root, &tuple));
	if (!last)
		return {};
	std::vector<nw_decision> reachable;
	for (const nw_decision &each : question.linked)
		if (nw_precedes(&each, question.order))
			reachable.push_back(each);
	reachable.push_back(*last);
	return reachable;
}

nw_decision decision_at(std::span<const nw_decision> decisions, Ruling ruling)
{
	nw_decision decision = decisions[ruling.decision];
	if (decision.flags & NW_DECISION_ASKS_AUDIT && decisions[ruling.audit].flags & NW_DECISION_AUDIT_DENY)
		decision = with_audit_deny(decision, decisions[ruling.audit]);
	decision.flags &= ~(NW_DECISION_HAS_GRANTS | NW_DECISION_ASKS_AUDIT);
	return decision;
}

} // namespace neuwerk::policy
