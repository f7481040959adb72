// Tracks how long a list has been missing. A list that has timed out once delays no later revision.
#include "controller/sets/named/list_wait.h"

#include "base/text.h"

#include <algorithm>
#include <utility>

namespace neuwerk::sets {

namespace {

std::string missing_lists(const model::Policy &policy, const ArrivedLists &arrived)
{
	std::set<std::string> names;
	for (const model::NamedSet &set : policy.sets)
		for (const std::string &feed : set.feeds)
			if (!arrived.feeds.contains(feed))
				names.insert(text("feed '", feed, '\''));
	for (const model::SourceGroup &group : policy.source_groups) {
		if (group.denies_threats && !arrived.has_first_feeds && arrived.feeds.empty())
			names.insert("the threat feeds");
		if (!group.sources.kubernetes.empty() && arrived.lacks_first_scopes)
			names.insert("the Kubernetes members");
	}
	std::string all;
	for (const std::string &name : names)
		all += text(all.empty() ? "" : ", ", name);
	return all;
}

} // namespace

Result<> ListWait::check(const model::Policy &policy, const ArrivedLists &arrived, Instant now)
{
	const std::string before = std::exchange(missing_, missing_lists(policy, arrived));
	if (before != missing_ || !arrived.has_first_feeds)
		since_ = now;
	if (missing_.empty() || now - since_ >= timeout)
		return {};
	return fail(ErrorKind::not_found, "the policy waits until this node has " + missing_);
}

} // namespace neuwerk::sets
