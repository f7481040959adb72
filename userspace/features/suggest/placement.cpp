// Places a new rule. The first case that applies decides:
//
// 1. A rule decides the packet, or denies its name. The new rule goes before the earlier of the two.
// 2. A group's default_action decides. The new rule goes last in that group.
// 3. default_policy decides. The new rule goes last in the group with the client's longest prefix.
// 4. The client is in no group. It gets a group of its own.
//
// A rule for one client goes into a group of that client, before the group that these cases choose. Case 3
// takes a group that was created in this way only if the client has no other.
#include "features/suggest/placement.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/model/order.h"
#include "policy/model/rule_traits.h"
#include "policy/model/verdicts.h"
#include "path/packet.h"

namespace neuwerk::suggest {

namespace {

// Sorts in the order of evaluation. A default follows the rules before it.
std::array<std::size_t, 4> evaluation_rank(const Evaluator &current, model::Decider decider)
{
	const auto &groups = current.policy.source_groups;
	const std::size_t group = model::index_of_group(decider.group);
	const model::Rule *rule = current.rule_at(decider);
	return {group < groups.size() ? groups[group].priority : SIZE_MAX, group,
		rule ? rule->priority : SIZE_MAX, decider.rule};
}

bool has_only(const model::SourceGroup &group, const Address &client)
{
	return !group.is_disabled && group.sources == model::Sources{{{client, client.bit_count()}}, {}};
}

bool is_created_for(const model::SourceGroup &group, const Address &client)
{
	return has_only(group, client) && group.id.starts_with(client_group_id(client));
}

// Returns the number of groups if none contains the client.
std::size_t narrowest_group(const Evaluator &current, const Address &client)
{
	const auto &groups = current.policy.source_groups;
	std::size_t best = groups.size();
	int best_length = -1;
	for (std::size_t group = 0; group < groups.size(); group++)
		for (const Network &network : groups[group].sources.prefixes)
			if (!groups[group].is_disabled && network.length > best_length &&
			    network.contains(client) && !is_created_for(groups[group], client)) {
				best = group;
				best_length = network.length;
			}
	if (best < groups.size())
		return best;
	const names::NameRules &rules = current.name_rules; // It may be in a set or a Kubernetes source.
	best = std::min(best, model::index_of_group(rules.group_of(client)));
	if (best < groups.size() && is_created_for(groups[best], client))
		for (const std::size_t group : policy::by_priority(groups))
			if (!groups[group].is_disabled && !is_created_for(groups[group], client) &&
			    rules.holds(rules.group_named(groups[group].id), client))
				return group;
	return best;
}

Place place_before(const Evaluator &current, model::Decider decider, const Address &client,
		   bool is_for_client)
{
	const auto &groups = current.policy.source_groups;
	const auto is_clients_own = [&](std::size_t index) { return has_only(groups[index], client); };
	std::size_t group = model::index_of_group(decider.group);
	if (group >= groups.size())
		group = narrowest_group(current, client);
	if (group == groups.size())
		return {group, 0, client};
	if (!is_for_client || is_clients_own(group))
		return {group, current.rule_at(decider) ? decider.rule : groups[group].rules.size()};
	for (std::size_t own = 0; own < groups.size(); own++)
		if (is_clients_own(own) &&
		    std::pair(groups[own].priority, own) < std::pair(groups[group].priority, group))
			return {own, groups[own].rules.size()};
	return {group, 0, client};
}

std::string packet_obstacle(const Connection &connection, const nw_decision &decision)
{
	const model::Packet &packet = connection.packet;
	if (decision.verdict != NW_VERDICT_forwarded_in_xdp && !(decision.flags & NW_DECISION_RAW_DENY))
		return text("no rule applies: ", model::verdict_why(decision.verdict));
	const bool is_ping =
		packet.protocol == (packet.source.is_ipv4() ? NW_PROTOCOL_ICMP : NW_PROTOCOL_ICMPV6) &&
		packet.icmp_type == nw_echo_request(packet.protocol);
	if (!connection.has_ports() && !is_ping)
		return "rules are suggested only for TCP, UDP and ping";
	return connection.has_ports() && packet.destination_port == 0 ? "port 0 is not a service" : "";
}

} // namespace

std::string client_group_id(const Address &client)
{
	return "client-" + format_address(client);
}

Placement place_rule(const Evaluator &current, const Connection &connection, const Options &options)
{
	const Address &client = connection.packet.source;
	const nw_decision decision = current.decide(connection);
	std::vector deciders{current.as_written(model::Decider::of(decision))};
	if (!connection.hostname.empty())
		if (const auto name = current.name_rules.evaluate(client, connection.hostname);
		    name.denies && name.is_by_name)
			deciders.push_back(current.as_written({name.group, name.rule}));
	const model::Decider first = std::ranges::min(
		deciders, {}, [&](model::Decider each) { return evaluation_rank(current, each); });
	Placement placement{place_before(current, first, client, options.is_for_client), "",
			    packet_obstacle(connection, decision)};
	for (const model::Decider decider : deciders) {
		const model::Rule *rule = current.rule_at(decider);
		if (!rule || rule->action != model::Action::deny || rule->match == model::Match())
			continue;
		placement.overridden = text(current.compiled.group_name(decider), '/', rule->id);
		if (rule->mode == model::Mode::enforce && !options.overrides_denies)
			placement.obstacle = text("the rule ", placement.overridden, " denies it");
		else if (placement.obstacle.empty() && !options.includes_denied)
			placement.obstacle =
				text("the rule ", placement.overridden,
				     " would deny it; --denied (denied=true) makes an exception");
	}
	if (const model::Rule *rule = current.rule_at(deciders.front()); rule && rule->match.is_internal)
		placement.obstacle = "it is internal traffic: write a rule with match.internal";
	if (const model::Rule *rule = current.rule_at(deciders.front()); rule && intercepts(*rule)) {
		if (connection.packet.protocol == NW_PROTOCOL_UDP)
			placement.obstacle = text("QUIC would bypass the HTTP rule ", rule->id,
						  "; clients fall back to TCP");
		else if (connection.call &&
			 rule->action == model::Action::allow) // No later rule has matched either.
			placement.place = place_before(current, {first.group, NW_NO_RULE}, client,
						       options.is_for_client);
		else if (connection.call) // After an HTTP allow rule, no default would allow the other
					  // requests.
			placement.obstacle = text("the HTTP rule ", rule->id, " denies it");
	}
	if (placement.place.new_group_for && placement.place.group < current.policy.source_groups.size() &&
	    !current.name_rules.has_packet_order() && current.name_rules.has_hostname_rules())
		placement.obstacle = "a group for this client would hide its dns_hostname rules: remove "
				     "`dns_order: first_group` first";
	if (placement.obstacle.empty() && !connection.is_audited && !options.includes_denied)
		placement.obstacle = "denied in enforce mode; --denied (denied=true) includes it";
	return placement;
}

} // namespace neuwerk::suggest
