// Merges connections into rules. The names of one registrable domain share a rule if they use the same ports.
// A rule therefore has one owner to review, and allows no pair of destination and port that was not observed.
#include "features/suggest/plan.h"

#include "abi/verdict.h"
#include "base/address.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/dns/connection.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/presets.h"
#include "path/packet.h"
#include "features/suggest/placement.h"
#include "features/suggest/preset_offers.h"
#include "features/suggest/threat_checks.h"
#include "features/suggest/wildcards.h"

namespace neuwerk::suggest {

namespace {

using ByDestination = std::map<std::tuple<Place, std::string, std::uint8_t>, NewRule>;

// Each method and port of a host gets an HTTP rule of its own.
std::string subject_of(const Connection &connection)
{
	return connection.call ? text(connection.hostname, ' ', connection.call->method, ' ',
				      connection.packet.destination_port)
			       : connection.destination();
}

std::string unique_id(const std::string &wanted, const auto &is_taken)
{
	std::string id = wanted;
	for (int number = 2; is_taken(id); number++)
		id = text(wanted, '-', number);
	return id;
}

std::string group_id_at(const Evaluator &current, const Place &place)
{
	if (!place.new_group_for)
		return current.policy.source_groups[place.group].id;
	return unique_id(client_group_id(*place.new_group_for), [&](const std::string &id) {
		return current.name_rules.group_named(id) != NW_NO_GROUP;
	});
}

// A first hostname rule can stop all other names from resolving. That is acceptable only for a client whose
// web traffic is audited, because the names that it uses get rules, too.
bool must_use_address(const Evaluator &current, const Connection &connection)
{
	const Address &client = connection.packet.source;
	if (connection.hostname.empty() || !connection.has_address() || connection.call ||
	    !current.resolves_every_name(client) ||
	    current.name_rules.evaluate(client, connection.hostname).is_by_name)
		return false;
	return std::ranges::any_of(web_ports, [&](std::uint16_t port) {
		const Connection web{
			{client, model::placeholder_for(client), NW_PROTOCOL_TCP, assumed_source_port, port}};
		return current.allows(web) || current.decide(web).verdict != NW_VERDICT_forwarded_in_xdp;
	});
}

ByDestination by_destination(const Evaluator &current, const std::vector<Connection> &connections,
			     const Options &options, Plan &plan)
{
	ByDestination found;
	std::map<Place, std::string> bypassed;
	for (Connection connection : connections) {
		if (current.allows(connection))
			continue;
		const bool is_listed = is_threat(current, connection);
		const bool loses_name = !is_listed && must_use_address(current, connection);
		Placement placement =
			place_rule(current, connection, options); // A deny of the name may decide.
		if (loses_name)
			connection.hostname.clear();
		if (!bypassed.contains(placement.place))
			bypassed[placement.place] = bypassed_threat_check(current, placement.place);
		if (is_listed || placement.obstacle.empty())
			placement.obstacle = is_listed ? threat_reason : bypassed[placement.place];
		const std::string group = group_id_at(current, placement.place);
		if (!options.group.empty() && group != options.group)
			continue;
		if (!placement.obstacle.empty()) {
			plan.skipped[{placement.obstacle, group, connection.description()}] +=
				connection.count;
			continue;
		}
		if (loses_name)
			plan.notes.insert(text("Group ", group,
					       " gets address rules, because a first hostname rule would "
					       "stop its other names from resolving. Add `hosts: ['*']` to "
					       "its rules for any destination to change that."));
		if (!connection.hostname.empty() &&
		    !names::private_address_hint(current.name_rules, connection.packet, connection.hostname)
			     .empty())
			plan.notes.insert(text(connection.hostname,
					       " has a private address, which no wildcard or feed "
					       "opens. Its exact name does."));
		if (!placement.overridden.empty())
			plan.notes.insert(text("The rule for ", connection.description(),
					       " makes an exception to the deny rule ", placement.overridden,
					       '.'));
		NewRule &rule = found[{placement.place, subject_of(connection), connection.packet.protocol}];
		rule.place = placement.place;
		rule.group = group;
		rule.destinations.insert(connection.destination());
		if (connection.has_ports())
			rule.ports.insert(connection.packet.destination_port);
		rule.count += connection.count;
		rule.connections.push_back(std::move(connection));
	}
	return found;
}

// Returns the registrable domain, or else the address.
std::string owner_of(const Connection &connection)
{
	if (connection.hostname.empty() || !connection.network.empty() || connection.call)
		return subject_of(connection);
	std::string_view name = connection.hostname;
	while (std::ranges::count(name, '.') > 1 &&
	       hosts::check_scope(text("*.", hosts::parent_of(name))) == std::string())
		name = hosts::parent_of(name);
	return std::string(name);
}

std::vector<NewRule> merged_rules(ByDestination singles, Plan &plan)
{
	std::map<std::tuple<Place, std::string, std::uint8_t, std::set<std::uint16_t>>, NewRule> merged;
	for (auto &[key, single] : singles) {
		const auto &[place, destination, protocol] = key;
		if (single.ports.size() > port_limit_count) {
			plan.skipped[{
				text(single.ports.size(), " ports: a scan, or a protocol with dynamic ports"),
				single.group, destination}] += single.count;
			continue;
		}
		const std::string &written = *single.destinations.begin();
		const bool is_preset = hosts::looks_like_preset(written);
		const auto [entry, is_new] =
			merged.try_emplace({place, is_preset ? written : owner_of(single.connections.front()),
					    protocol, single.ports},
					   single);
		if (is_new)
			continue;
		entry->second.destinations.insert(is_preset ? written : destination);
		entry->second.count += single.count;
		std::ranges::move(single.connections, std::back_inserter(entry->second.connections));
	}
	std::vector<NewRule> rules;
	rules.reserve(merged.size());
	for (auto &[key, rule] : merged)
		rules.push_back(std::move(rule));
	return rules;
}

// Examples: "example.com-tcp-80-443", "192.0.2.7-ping", "api.example.com-post", "pypi-tcp-443".
std::string descriptive_id(const NewRule &rule)
{
	const Connection &first = rule.connections.front();
	std::string id = *rule.destinations.begin();
	for (const std::string &name : rule.destinations)
		while (!hosts::is_within(name, id))
			id = std::string(hosts::parent_of(id));
	if (hosts::looks_like_preset(id))
		id.erase(0, 1);
	if (first.call)
		return text(id, '-', lower(first.call->method));
	id += text('-', first.has_ports() ? format_protocol(first.packet.protocol) : "ping");
	for (const std::uint16_t port : rule.ports)
		id += text('-', port);
	return id;
}

void assign_ids(const model::Policy &policy, std::vector<NewRule> &rules)
{
	std::map<std::string, std::set<std::string_view>> taken_by_group;
	for (NewRule &rule : rules) {
		std::set<std::string_view> &taken = taken_by_group[rule.group];
		if (!rule.place.new_group_for) {
			const std::vector<model::Rule> &existing =
				policy.source_groups[rule.place.group].rules;
			if (taken.empty())
				for (const model::Rule &each : existing)
					taken.insert(each.id);
			rule.before =
				rule.place.before < existing.size() ? existing[rule.place.before].id : "";
		}
		rule.id = unique_id(descriptive_id(rule),
				    [&](const std::string &id) { return taken.contains(id); });
		taken.insert(rule.id);
	}
}

} // namespace

void plan_rules(const Evaluator &current, const std::vector<Connection> &connections, const Options &options,
		Plan &plan)
{
	ByDestination by_key = by_destination(current, connections, options, plan);
	std::vector<NewRule *> singles;
	for (auto &[key, single] : by_key)
		singles.push_back(&single);
	offer_presets(current, options, singles, plan);
	plan.rules = merged_rules(std::move(by_key), plan);
	assign_ids(current.policy, plan.rules);
	if (plan.rules.size() > rule_limit_count) {
		plan.notes.insert(text("Only the busiest ", rule_limit_count, " of ", plan.rules.size(),
				       " rules are listed. Apply them and ask again."));
		std::ranges::stable_sort(plan.rules, std::greater(), &NewRule::count);
		plan.rules.resize(rule_limit_count);
	}
	offer_wildcards(current, options, plan);
	// A rule for an address would take the hits of a later rule for one of its names.
	std::ranges::stable_sort(plan.rules, {}, [](const NewRule &rule) {
		return std::pair(rule.place, rule.connections.front().hostname.empty());
	});
}

} // namespace neuwerk::suggest
