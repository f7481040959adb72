// Searches the sets as they are written, and asks the feeds for their entries.
#include "controller/sets/named/set_matches.h"

#include "policy/sets/aliases.h"
#include "base/timestamps.h"
#include "policy/hosts/hosts.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t match_limit_count = 20;

class Search {
public:
	Search(const NamedSets &sets, const policy::Resolved &active, const model::Packet &packet,
	       std::string_view name)
	    : feeds_(sets.feeds()), active_(active), packet_(packet), name_(name)
	{
	}

	void add_sets(std::span<const std::string> ids, bool is_source)
	{
		for (const model::NamedSet &set : active_.written.sets) {
			if (set.is_disabled || std::ranges::count(ids, set.id) == 0)
				continue;
			for (const model::SetEntry &entry : set.entries)
				if (entry.expires_s > active_.from_s && covers(entry, is_source))
					add({set.id, side_of(is_source), entry.text, "the policy",
					     entry.expires_s});
			add_feeds(set.id, is_source, [&](const std::string &feed, const sets::FeedState &) {
				return std::ranges::count(set.feeds, feed) != 0;
			});
		}
	}

	void add_threat_feeds()
	{
		add_feeds({}, false, [&](const std::string &, const sets::FeedState &state) {
			return feeds_->is_threat(state);
		});
	}

	void add(SetMatch match)
	{
		if (found.size() < match_limit_count)
			found.push_back(std::move(match));
	}

	std::vector<SetMatch> found;

private:
	static std::string side_of(bool is_source)
	{
		return is_source ? "source" : "destination";
	}

	[[nodiscard]] bool covers(const model::SetEntry &entry, bool is_source) const
	{
		const std::uint16_t port = is_source ? packet_.source_port : packet_.destination_port;
		if (entry.ports)
			return entry.ports->first <= port && port <= entry.ports->last;
		if (entry.is_hostname())
			return !name_.empty() && hosts::covers(entry.text, name_);
		return std::ranges::any_of(entry.networks, [&](const Network &network) {
			return network.contains(is_source ? packet_.source : packet_.destination);
		});
	}

	void add_feeds(const std::string &set, bool is_source, const auto &is_wanted)
	{
		std::vector<sets::FeedHit> hits =
			feeds_->find(is_source ? packet_.source : packet_.destination);
		const std::string_view name = is_source ? "" : name_;
		std::ranges::move(feeds_->find(name), std::back_inserter(hits));
		for (const auto &[feed, state] : feeds_->states)
			for (const auto &[key, subset] : state->subsets)
				for (const std::string &pattern : subset.patterns)
					if (!name.empty() && hosts::covers(pattern, name))
						hits.push_back({feed, state, {pattern}});
		for (const sets::FeedHit &hit : hits)
			if (is_wanted(hit.feed, *hit.state) && !hit.line.is_alert_only &&
			    (is_source || hit.covers_port(packet_.protocol, packet_.destination_port)))
				add({set, side_of(is_source), std::string(hit.line.target),
				     text("feed ", hit.feed, " (", hit.state->head.source, ", changed ",
					  format_time_s(hit.state->head.updated_ms / 1000), ')'),
				     hit.line.expires_s});
	}

	const std::shared_ptr<const sets::EnforcedFeeds> feeds_;
	const policy::Resolved &active_;
	const model::Packet &packet_;
	const std::string_view name_;
};

} // namespace

std::vector<SetMatch> set_matches(const NamedSets &sets, const model::Packet &packet, std::string_view name,
				  std::string_view group, std::string_view rule)
{
	const auto active = sets.active_policy();
	if (!active)
		return {};
	const auto &groups = active->written.source_groups;
	const bool is_stale = group.ends_with(policy::stale_group_suffix) &&
			      std::ranges::count(groups, group, &model::SourceGroup::id) == 0;
	group.remove_suffix(is_stale ? policy::stale_group_suffix.size() : 0);
	const auto deciding = std::ranges::find(groups, group, &model::SourceGroup::id);
	Search search(sets, *active, packet, name);
	for (const model::InboundRule &each : active->written.inbound)
		if (group == model::inbound_group_id && rule == each.id)
			search.add_sets(each.source_sets, true);
	if (deciding == groups.end())
		return std::move(search.found);
	search.add_sets(deciding->sources.sets, true);
	for (const model::KubernetesSource &selector :
	     sets.selectors().matching(deciding->sources.kubernetes, packet.source))
		search.add({{},
			    "source",
			    sets.selectors().workload_of(packet.source),
			    "Kubernetes integration " + selector.integration});
	for (const model::KubernetesSource &selector : deciding->sources.kubernetes)
		if (is_stale &&
		    !sets.selectors().matching({policy::stale_form(selector)}, packet.source).empty())
			search.add({{},
				    "source",
				    "a last known member",
				    "unreachable Kubernetes integration " + selector.integration});
	if (rule == model::threat_rule_id)
		search.add_threat_feeds();
	if (const auto found = std::ranges::find(deciding->rules, rule, &model::Rule::id);
	    found != deciding->rules.end() && found->match.sets) {
		search.add_sets(found->match.sets->destinations, false);
		search.add_sets(found->match.sets->destination_ports, false);
		search.add_sets(found->match.sets->source_ports, true);
	}
	return std::move(search.found);
}

} // namespace neuwerk::daemon
