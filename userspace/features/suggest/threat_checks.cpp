// A policy denies threats with `threat_action: deny`, or with a deny rule for a set that has a threat feed.
#include "features/suggest/threat_checks.h"

#include "base/networks.h"
#include "base/text.h"
#include "policy/model/order.h"
#include "policy/model/rule_traits.h"

namespace neuwerk::suggest {

namespace {

bool denies_threat_feed(const Evaluator &current, const model::Rule &rule)
{
	const auto is_threat_feed = [&](const std::string &name) {
		const auto found = current.lists.feeds.find(name);
		return found != current.lists.feeds.end() && found->second.is_threat;
	};
	return rule.action == model::Action::deny && is_enabled(rule) && rule.match.sets &&
	       std::ranges::any_of(current.policy.sets, [&](const model::NamedSet &set) {
		       return !set.is_disabled &&
			      std::ranges::count(rule.match.sets->destinations, set.id) != 0 &&
			      std::ranges::any_of(set.feeds, is_threat_feed);
	       });
}

bool is_static(const model::Sources &sources)
{
	return sources.sets.empty() && sources.kubernetes.empty();
}

bool has_network(const model::Sources &sources, const Network &inner)
{
	return std::ranges::any_of(sources.prefixes,
				   [&](const Network &each) { return encloses(each, inner); });
}

bool has_all(const model::Sources &outer, const model::Sources &inner)
{
	return outer == inner ||
	       (is_static(inner) &&
		std::ranges::all_of(inner.prefixes, std::bind_front(has_network, std::cref(outer))));
}

bool may_share_clients(const model::Sources &one, const model::Sources &other)
{
	return !is_static(one) || !is_static(other) ||
	       std::ranges::any_of(one.prefixes, std::bind_front(has_network, std::cref(other))) ||
	       std::ranges::any_of(other.prefixes, std::bind_front(has_network, std::cref(one)));
}

// The denials that all clients of the new rule meet before it.
class EarlierChecks {
public:
	explicit EarlierChecks(const Evaluator &current) : current_(current) {}

	void add(const model::SourceGroup &group, std::size_t before = SIZE_MAX)
	{
		has_all_feeds_ |= group.denies_threats;
		for (const std::size_t index : policy::by_priority(group.rules)) {
			if (index == before)
				break;
			if (denies_threat_feed(current_, group.rules[index]))
				matches_.push_back(group.rules[index].match);
		}
	}

	[[nodiscard]] std::string missing_from(const model::SourceGroup &group) const
	{
		if (has_all_feeds_)
			return {};
		for (const model::Rule &rule : group.rules)
			if (denies_threat_feed(current_, rule) &&
			    std::ranges::count(matches_, rule.match) == 0)
				return text("rule ", group.id, '/', rule.id);
		return group.denies_threats ? "group " + group.id : "";
	}

private:
	const Evaluator &current_;
	bool has_all_feeds_ = false;
	std::vector<model::Match> matches_;
};

} // namespace

bool is_threat(const Evaluator &current, const Connection &connection)
{
	const sets::SetTables &tables = current.lists.tables;
	return tables.is_watched(connection.hostname) ||
	       (connection.has_address() && tables.is_watched(connection.packet.destination));
}

model::SourceGroup inherited_by(const Evaluator &current, const Place &place)
{
	model::SourceGroup own{.mode = model::Mode::enforce,
			       .sources = {{host_network(place.new_group_for.value_or(Address()))}, {}}};
	if (place.group >= current.policy.source_groups.size())
		return own;
	const model::SourceGroup &next = current.policy.source_groups[place.group];
	own.denies_threats = next.denies_threats;
	own.takes_any_resolver = next.takes_any_resolver;
	for (const std::size_t index : policy::by_priority(next.rules)) {
		const model::Rule &rule = next.rules[index];
		// A copy of a later rule would override this one.
		if (own.denies_threats || rule.action != model::Action::deny || rule.mode != next.mode)
			break;
		if (denies_threat_feed(current, rule))
			own.rules.push_back(rule);
	}
	if (own.denies_threats || !own.rules.empty())
		own.mode = next.mode;
	return own;
}

std::string bypassed_threat_check(const Evaluator &current, const Place &place)
{
	const std::vector<model::SourceGroup> &groups = current.policy.source_groups;
	if (place.group >= groups.size())
		return {};
	const model::SourceGroup inherited = inherited_by(current, place);
	const model::SourceGroup &own = place.new_group_for ? inherited : groups[place.group];
	EarlierChecks earlier(current);
	earlier.add(own, place.new_group_for ? SIZE_MAX : place.before);
	bool is_later = false;
	for (const std::size_t index : policy::by_priority(groups)) {
		const model::SourceGroup &group = groups[index];
		const bool has_all_clients = index == place.group || has_all(group.sources, own.sources);
		is_later |= index == place.group;
		if (group.is_disabled)
			continue;
		if (!is_later && has_all_clients)
			earlier.add(group);
		if (!is_later || !may_share_clients(group.sources, own.sources))
			continue;
		if (const std::string missing = earlier.missing_from(group); !missing.empty())
			return text("a new rule would bypass the threat feeds of ", missing,
				    ": set `threat_action: deny` on group ", groups[place.group].id,
				    " first");
		if (has_all_clients && group.default_action)
			break;
	}
	return {};
}

} // namespace neuwerk::suggest
