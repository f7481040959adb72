// Decides which versions of a record count. The rules apply in this order:
//
// 1. A write replaces every default, and every version that its writer had seen.
// 2. A deletion wins over concurrent edits of what it deleted.
// 3. A revocation wins over every value.
// 4. The later timestamp wins.
#include "cluster/leaderless/version.h"

#include "cluster/leaderless/history.h"

#include <algorithm>
#include <tuple>

namespace neuwerk::leaderless {

namespace {

// Beyond it the oldest writers are forgotten. Their versions then count as concurrent, and lose by rules 2
// to 4.
constexpr std::size_t seen_limit_count = 64;
constexpr std::int64_t expired_retention_ms = 86'400'000;

bool replaces(const Version &a, const Version &b)
{
	// A promoted default or a corrected timestamp is the same write under a new id.
	if (a.writer == b.writer && a.counter == b.counter)
		return std::tie(a.kind, b.stamp_ms, a.id) > std::tie(b.kind, a.stamp_ms, b.id);
	if (a.is_default() || b.is_default())
		return outranks(a, b);
	if (a.revision.id != 0 || b.revision.id != 0)
		return a.revision.id == b.revision.id &&
		       std::tie(a.revision.is_confirmed, a.counter, a.writer) >
			       std::tie(b.revision.is_confirmed, b.counter, b.writer);
	if (a.kind == Kind::value && b.kind == Kind::revoked)
		return false;
	return a.follows(b);
}

void inherit_seen(Version &next, const Versions &current)
{
	const auto see = [&](Id writer, std::uint64_t counter) {
		next.seen[writer] = std::max(next.seen[writer], counter);
	};
	for (const Version &version : current)
		for (const auto &[writer, counter] : version.seen)
			see(writer, counter);
	while (next.seen.size() > seen_limit_count)
		next.seen.erase(std::ranges::min_element(next.seen, {},
							 [](const auto &pair) { return pair.second; }));
	for (const Version &version : current)
		see(version.writer, version.counter);
}

} // namespace

bool Version::follows(const Version &other) const
{
	const auto found = seen.find(other.writer);
	return found != seen.end() && found->second >= other.counter;
}

bool outranks(const Version &a, const Version &b)
{
	if (a.kind != b.kind)
		return a.kind > b.kind;
	if (a.stamp_ms != b.stamp_ms)
		return a.is_default() == (a.stamp_ms < b.stamp_ms);
	return a.id > b.id;
}

const Version *winner_of(const Versions &versions)
{
	std::int64_t deleted_ms = 0;
	for (const Version &version : versions)
		deleted_ms = std::max(deleted_ms, version.deleted_ms);
	const Version *winner = nullptr;
	for (const Version &version : versions) {
		const bool exists = version.kind != Kind::deleted && version.kind != Kind::expired &&
				    version.created_ms > deleted_ms;
		if (exists && (!winner || outranks(version, *winner)))
			winner = &version;
	}
	return winner;
}

void remove_obsolete(Versions &versions, std::int64_t now_ms)
{
	std::set<Id> obsolete;
	for (const Version &version : versions)
		if ((version.kind == Kind::expired && version.stamp_ms + expired_retention_ms < now_ms) ||
		    std::ranges::any_of(versions,
					[&](const Version &other) { return replaces(other, version); }))
			obsolete.insert(version.id);
	std::erase_if(versions, [&](const Version &version) { return obsolete.contains(version.id); });
	if (!versions.empty() && versions.front().name == policy_name)
		sort_and_trim_history(versions);
}

void make_successor(Version &next, const Versions &current, std::int64_t now_ms)
{
	inherit_seen(next, current);
	std::int64_t hybrid_ms = now_ms;
	for (const Version &version : current) {
		if (version.stamp_ms <= now_ms + clock_lead_limit_ms)
			hybrid_ms = std::max(hybrid_ms, version.stamp_ms + 1);
		next.created_ms = std::max(next.created_ms, version.created_ms);
		next.deleted_ms = std::max(next.deleted_ms, version.deleted_ms);
	}
	if (next.stamp_ms <= 0)
		next.stamp_ms = hybrid_ms;
	if (next.kind == Kind::deleted)
		next.deleted_ms = std::max({next.deleted_ms, next.created_ms, next.stamp_ms});
	else if (!winner_of(current))
		next.created_ms = std::max(next.stamp_ms, next.deleted_ms + 1);
}

} // namespace neuwerk::leaderless
