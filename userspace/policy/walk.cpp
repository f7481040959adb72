// One packet through a compiled policy, step by step as the corridor does it.
#include "policy/compile.h"
#include "policy/grant_sets.h"

#include "abi/verdict.h"

namespace neuwerk::policy {

namespace {

struct NamedRule {
	std::string_view id; // null for a default
	bool rejects = false;
};

NamedRule rule_at(const CompiledPolicy::Tables &tables, model::Decider decider)
{
	const std::size_t index = model::index_of_group(decider.group);
	if (index >= tables.groups->size())
		return {{}, tables.default_rejects};
	const CompiledPolicy::Tables::Group &group = (*tables.groups)[index];
	if (decider.rule == NW_NO_RULE)
		return {{}, group.default_rejects};
	std::uint32_t rule = decider.rule;
	for (auto edit = tables.edits.rbegin(); edit != tables.edits.rend(); ++edit) {
		if (edit->places.group != index)
			continue;
		if (edit->places.to == rule)
			return {edit->id, edit->rejects};
		rule = edit->places.inverse().after(rule);
	}
	if (rule >= group.rules.size())
		return {};
	return {group.rules[rule], rule < group.rejects.size() && group.rejects[rule]};
}

} // namespace

CompiledPolicy::Tables CompiledPolicy::Tables::names_alone() const
{
	return {.groups = groups,
		.edits = edits,
		.inbound = inbound,
		.has_rejects = has_rejects,
		.default_rejects = default_rejects};
}

CompiledPolicy::CompiledPolicy(std::shared_ptr<const Tables> tables) : tables_(std::move(tables)) {}

const Classifier &CompiledPolicy::classifier() const
{
	return tables_->classifier;
}

std::span<const nw_policy_node> CompiledPolicy::nodes() const
{
	return tables_->classifier.nodes;
}

std::span<const nw_decision> CompiledPolicy::decisions() const
{
	return tables_->classifier.decisions;
}

std::uint32_t CompiledPolicy::root() const
{
	return classifier().families != 0 ? classifier().families : classifier().root;
}

std::string_view CompiledPolicy::group_name(model::Decider decider) const
{
	if (decider.group == NW_TARGET_GROUP)
		return decider.rule == NW_NO_RULE ? "dns-intercept" : model::inbound_group_id;
	const std::size_t group = model::index_of_group(decider.group);
	return group < group_count() ? std::string_view((*tables_->groups)[group].name) : "default";
}

std::string_view CompiledPolicy::rule_name(model::Decider decider) const
{
	if (decider.rule == NW_GRANT_RULE)
		return model::grant_rule_id;
	if (decider.group == NW_INBOUND_GROUP && decider.rule < tables_->inbound->size())
		return (*tables_->inbound)[decider.rule].id;
	return rule_at(*tables_, decider).id;
}

bool CompiledPolicy::rejects(const nw_decision &decision) const
{
	const bool is_denied = decision.verdict == NW_VERDICT_denied_by_rule ||
			       decision.verdict == NW_VERDICT_denied_by_group ||
			       decision.verdict == NW_VERDICT_denied_by_default;
	return is_denied && !is_inbound_rule(decision) && tables_->has_rejects &&
	       rule_at(*tables_, model::Decider::of(decision)).rejects;
}

std::optional<Endpoint> CompiledPolicy::target_of(const nw_decision &decision, std::uint16_t port) const
{
	if (!is_inbound_rule(decision) || decision.rule >= tables_->inbound->size())
		return std::nullopt;
	const nw_forward &forward = (*tables_->inbound)[decision.rule].forward;
	if (forward.address_be == 0)
		return std::nullopt;
	return Endpoint{ipv4(ntohl(forward.address_be)),
			static_cast<std::uint16_t>(port + forward.port_offset)};
}

std::size_t CompiledPolicy::group_count() const
{
	return tables_->groups->size();
}

const std::vector<std::string> &CompiledPolicy::private_domains() const
{
	return tables_->gateway->private_domains;
}

const std::shared_ptr<const Resolved> &CompiledPolicy::resolved() const
{
	return tables_->resolved;
}

CompiledPolicy CompiledPolicy::names_alone() const
{
	return CompiledPolicy(std::make_shared<Tables>(tables_->names_alone()));
}

nw_decision walk(const CompiledPolicy &policy, const model::Packet &query)
{
	return walk(policy, query, {});
}

nw_decision walk(const CompiledPolicy &policy, const model::Packet &query, const IsGranted &is_granted)
{
	const Classifier &tables = policy.classifier();
	const auto dropped = [](std::uint8_t verdict) {
		return nw_decision{verdict, 0, NW_NO_GROUP, NW_NO_RULE, NW_NO_GROUP, 0, NW_NO_RULE};
	};
	const auto is_taken = [&](const Address &address) { // by the numbers of IPv6
		return tables.families != 0 && address.is_ipv4() && address.to_ipv4() >= NW_IPV6_FIRST;
	};
	if (!query.is_of_one_family() || is_taken(query.source) || is_taken(query.destination))
		return dropped(NW_VERDICT_dropped_martian);
	if (model::is_tunnel(query.protocol) && !policy.tables().gateway->has_tunnels)
		return dropped(NW_VERDICT_dropped_protocol);
	if (!query.source.is_ipv4() && tables.families == 0)
		return dropped(NW_VERDICT_dropped_external_source);
	const Ruling ruling = classify(tables, values_of(tables, query), is_granted, &query);
	if (!(ruling.inspection & NW_INSPECT_TLS))
		return decision_at(policy.decisions(), ruling);
	nw_decision undecided = dropped(NW_VERDICT_forwarded_in_xdp);
	undecided.flags =
		NW_DECISION_HAS_TLS | (ruling.inspection & NW_INSPECT_PROXY ? NW_DECISION_NEEDS_PROXY : 0);
	return undecided;
}

bool is_inbound_rule(const nw_decision &decision)
{
	return decision.group == NW_INBOUND_GROUP && decision.rule != NW_NO_RULE;
}

nw_decision walk_inbound(const CompiledPolicy &policy, const model::Packet &query,
			 std::optional<bool> is_to_node)
{
	const Gateway &gateway = *policy.tables().gateway;
	// Returns the length of the narrowest network that contains the destination, or -1.
	const auto best_in = [&](const std::vector<Network> &networks) {
		int length = -1;
		for (const Network &network : networks)
			if (network.contains(query.destination))
				length = std::max<int>(length, network.length);
		return length;
	};
	if (!is_to_node)
		is_to_node = query.destination.is_ipv4() &&
			     best_in(gateway.external) >=
				     std::max(best_in(gateway.internal), best_in(gateway.routed));
	return classify_inbound(gateway.inbound, query,
				*is_to_node ? NW_INBOUND_FORWARDED : NW_INBOUND_ROUTED);
}

} // namespace neuwerk::policy
