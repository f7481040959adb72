// Merges services first, then source ports, then destinations, and then clients, each if all others are
// equal.
#include "policy/access/collector.h"

#include "base/text.h"
#include "policy/access/contents.h"
#include "policy/hosts/hosts.h"

#include <algorithm>

namespace neuwerk::access_review {

namespace {

void append(auto &list, const auto &more)
{
	list.insert(list.end(), more.begin(), more.end());
}

void add_decider(const policy::CompiledPolicy &policy, const nw_decision &decision, Change &change,
		 std::set<std::string> &rules)
{
	const model::Decider decider = model::Decider::of(decision);
	const std::string_view group = policy.group_name(decider), rule = policy.rule_name(decider);
	const bool is_group = model::index_of_group(decider.group) < policy.group_count();
	if (is_group)
		change.groups.emplace(group);
	if (!rule.empty())
		rules.insert(text(group, '/', rule));
	else if (change.traffic.direction == Direction::outbound)
		rules.insert(is_group ? text("the default of ", group) : "the default policy");
}

void add_deciders(Change &change, Change &other)
{
	change.groups.merge(other.groups);
	change.rules_before.merge(other.rules_before);
	change.rules_after.merge(other.rules_after);
}

std::vector<std::string> excepted_from(const std::vector<std::string> &names,
				       std::span<const std::string_view> all)
{
	std::vector<hosts::Entry> wildcards;
	for (const std::string &entry : names)
		if (entry.contains('*'))
			wildcards.push_back({entry, 0});
	std::vector<std::string> excepted;
	if (wildcards.empty())
		return excepted;
	const std::string index = hosts::build_index(wildcards);
	for (const std::string_view entry : all)
		if (!std::binary_search(names.begin(), names.end(), entry) &&
		    !hosts::find(index, example_name_of(std::string(entry))).empty())
			excepted.emplace_back(entry);
	sort_names(excepted);
	return excepted;
}

} // namespace

void Cell::add(const Traffic &traffic, const Ranges &services, const names::NamedExample &example)
{
	auto place = changes_.find(traffic);
	if (place == changes_.end())
		place = changes_.emplace(traffic, Change{.traffic = traffic,
							 .example = example.query,
							 .example_name = example.hostname})
				.first;
	Change &change = place->second;
	append(change.traffic.services, services);
	add_decider(from_.compiled, example.from, change, change.rules_before);
	add_decider(to_.compiled, example.to, change, change.rules_after);
}

std::vector<Change> Cell::take()
{
	std::vector<Change> changes;
	for (auto &[traffic, change] : std::exchange(changes_, {})) {
		change.traffic.services = merged(std::move(change.traffic.services));
		const auto same =
			std::ranges::find_if(changes, [&other = change.traffic](const Change &each) {
				Traffic with_these_ports = each.traffic;
				with_these_ports.source_ports = other.source_ports;
				return with_these_ports == other;
			});
		if (same == changes.end()) {
			changes.push_back(std::move(change));
			continue;
		}
		append(same->traffic.source_ports, traffic.source_ports);
		same->traffic.source_ports = merged(std::move(same->traffic.source_ports));
		add_deciders(*same, change);
	}
	return changes;
}

void Collector::add(Change change)
{
	const auto [place, is_new] = current_.try_emplace(change.traffic, change);
	if (is_new)
		return;
	append(place->second.destinations.addresses, change.destinations.addresses);
	append(place->second.destinations.names, change.destinations.names);
	add_deciders(place->second, change);
}

void Collector::end_clients(const Ranges &clients, bool are_workloads,
			    std::span<const std::string_view> names)
{
	for (auto &[traffic, change] : std::exchange(current_, {})) {
		Destinations &destinations = change.destinations;
		destinations.addresses = merged(std::move(destinations.addresses));
		sort_names(destinations.names);
		destinations.excepted_names = excepted_from(destinations.names, names);
		std::pair key(traffic, std::exchange(destinations, {}));
		auto place = all_.find(key);
		if (place == all_.end() &&
		    counts_[{traffic.effect, traffic.resolved_to.empty()}]++ >= access_change_limit_count) {
			is_cut_ = true;
			continue;
		}
		if (place == all_.end())
			place = all_.emplace(std::move(key), change).first;
		append(place->second.clients, clients);
		place->second.has_workloads |= are_workloads;
		add_deciders(place->second, change);
	}
}

Changes Collector::finish()
{
	Changes changes{{}, !is_cut_};
	for (auto &[key, change] : all_) {
		change.destinations = key.second;
		change.clients = merged(std::move(change.clients));
		changes.items.push_back(std::move(change));
	}
	std::ranges::stable_partition(changes.items,
				      [](const Change &each) { return each.traffic.resolved_to.empty(); });
	return changes;
}

} // namespace neuwerk::access_review
