// Reads the rules only for a feed that has a problem, because each readiness check calls it.
#include "controller/sets/named/feed_warnings.h"

#include "base/text.h"
#include "policy/model/rule_traits.h"

#include <algorithm>

namespace neuwerk::sets {

namespace {

constexpr std::size_t named_denial_limit_count = 3; // in one warning

bool was_read(const EnforcedFeeds &enforced, const std::string &feed)
{
	return enforced.states.contains(feed) && enforced.states.at(feed)->head.version != 0;
}

bool matches_anything(const EnforcedFeeds &enforced, const std::string &feed)
{
	return was_read(enforced, feed) &&
	       std::ranges::any_of(enforced.states.at(feed)->subsets,
				   [](const auto &each) { return each.first != FeedState::alert_only_key; });
}

bool is_enforced_deny(const model::Rule &rule)
{
	return rule.action == model::Action::deny && rule.mode == model::Mode::enforce && is_enabled(rule);
}

// A client that is missing from the sources of a group escapes the denies of that group.
bool has_denials(const model::SourceGroup &group)
{
	return std::ranges::any_of(group.rules, is_enforced_deny) ||
	       (group.mode == model::Mode::enforce &&
		(group.default_action == model::Action::deny || group.denies_threats));
}

std::vector<std::string> denials_by(const model::Policy &policy, const std::string &feed, bool is_threat)
{
	std::set<std::string_view> sets;
	for (const model::NamedSet &set : policy.sets)
		if (!set.is_disabled && std::ranges::count(set.feeds, feed) != 0)
			sets.insert(set.id);
	const auto has_feed = [&](const std::vector<std::string> &ids) {
		return std::ranges::any_of(ids, [&](const std::string &id) { return sets.contains(id); });
	};
	std::vector<std::string> denials;
	for (const model::SourceGroup &group : policy.source_groups) {
		if (group.is_disabled)
			continue;
		if (is_threat && group.denies_threats && group.mode == model::Mode::enforce)
			denials.push_back(text("threat_action of group '", group.id, '\''));
		if (has_feed(group.sources.sets) && has_denials(group))
			denials.push_back(text("the sources of group '", group.id, '\''));
		for (const model::Rule &rule : group.rules)
			if (is_enforced_deny(rule) && rule.match.sets &&
			    has_feed(rule.match.sets->destinations))
				denials.push_back(text("rule '", group.id, '/', rule.id, '\''));
	}
	for (const model::InboundRule &rule : policy.inbound)
		if (rule.denies && is_enabled(rule) && has_feed(rule.source_sets))
			denials.push_back(text("rule '", model::inbound_group_id, '/', rule.id, '\''));
	return denials;
}

std::string denial_warning(const model::Policy &policy, const EnforcedFeeds &enforced,
			   const std::string &feed, const FeedRecord &record)
{
	const bool is_empty = !matches_anything(enforced, feed);
	if (!is_empty && !record.is_held)
		return {};
	const std::vector<std::string> denials =
		denials_by(policy, feed, record.is_threat && !enforced.states.contains(threats_off_list));
	if (denials.empty())
		return {};
	std::string names;
	for (const std::string &each :
	     std::span(denials).first(std::min(denials.size(), named_denial_limit_count)))
		names += text(names.empty() ? "" : ", ", each);
	if (denials.size() > named_denial_limit_count)
		names += text(" and ", denials.size() - named_denial_limit_count, " more");
	return text("a deny depends on feed '", feed, "' (", names, "), which ",
		    is_empty ? "has no entry that a rule can match" : "is out of date",
		    record.is_held ? ": a version awaits `neuwerkctl feed approve "
				   : ": see `neuwerkctl feed show ",
		    feed, '`');
}

} // namespace

std::vector<std::string> feed_warnings(const model::Policy &policy, const EnforcedFeeds &enforced,
				       const FeedRecords &records)
{
	FeedRecords feeds = records;
	for (const auto &[feed, state] : enforced.states)
		feeds[feed].is_threat |= enforced.is_threat(*state);
	std::vector<std::string> warnings, unread;
	for (const model::NamedSet &set : policy.sets)
		for (const std::string &feed : set.feeds) {
			feeds.try_emplace(feed);
			if (unread.size() < warning_limit_count && !was_read(enforced, feed))
				unread.push_back(text(
					"set '", set.id, "': feed '", feed,
					"' has no entries yet, so it allows nothing and blocks nothing"));
		}
	feeds.erase(std::string(threats_off_list));
	for (const auto &[feed, record] : feeds)
		if (warnings.size() < warning_limit_count)
			if (std::string warning = denial_warning(policy, enforced, feed, record);
			    !warning.empty())
				warnings.push_back(std::move(warning));
	std::ranges::move(unread, std::back_inserter(warnings));
	return warnings;
}

} // namespace neuwerk::sets
