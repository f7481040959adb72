// Orders revisions by causality, and concurrent ones by timestamp.
#include "cluster/leaderless/history.h"

#include <algorithm>

namespace neuwerk::leaderless {

namespace {

// Returns the highest counter of this writer that the version has seen, including its own.
std::uint64_t counter_in(const Version &version, Id writer)
{
	const auto found = version.seen.find(writer);
	return std::max(found == version.seen.end() ? 0 : found->second,
			version.writer == writer ? version.counter : 0);
}

void sort_causally(Versions &revisions)
{
	std::ranges::sort(revisions, [](const Version &a, const Version &b) { return outranks(b, a); });
	Versions sorted;
	while (!revisions.empty()) {
		auto last = revisions.end() - 1;
		while (last != revisions.begin() && !is_tip(revisions, *last))
			--last;
		sorted.push_back(std::move(*last));
		revisions.erase(last);
	}
	std::ranges::reverse(sorted);
	revisions = std::move(sorted);
}

} // namespace

bool is_tip(const Versions &revisions, const Version &version)
{
	return std::none_of(revisions.rbegin(), revisions.rend(),
			    [&](const Version &other) { return other.follows(version); });
}

const Version *common_base(const Versions &candidates, const Version &tip, const Versions &others)
{
	const auto is_base_with = [&](const Version &base, const Version &other) {
		return std::ranges::all_of(tip.seen, [&](const auto &seen) {
			return std::min(seen.second, counter_in(other, seen.first)) <=
			       counter_in(base, seen.first);
		});
	};
	const auto found = std::ranges::find_if(candidates, [&](const Version &base) {
		return tip.follows(base) &&
		       std::ranges::any_of(others,
					   [&](const Version &other) { return other.follows(base); }) &&
		       std::ranges::all_of(others,
					   [&](const Version &other) { return is_base_with(base, other); });
	});
	return found == candidates.end() ? nullptr : &*found;
}

void sort_and_trim_history(Versions &revisions)
{
	sort_causally(revisions);
	std::set<Id> kept;
	for (std::size_t i = 0; i < revisions.size(); i++) {
		const Revision &revision = revisions[i].revision;
		if (is_tip(revisions, revisions[i])) {
			kept.insert({revision.id, revision.fallback});
			kept.insert(revision.conflicts.begin(), revision.conflicts.end());
		} else if (i + history_limit_count >= revisions.size()) {
			kept.insert(revision.id);
		}
	}
	std::erase_if(revisions, [&](const Version &version) { return !kept.contains(version.revision.id); });
}

std::vector<std::uint64_t> numbers_of(const Versions &history)
{
	std::vector<std::uint64_t> numbers;
	for (const Version &version : history)
		numbers.push_back(
			std::max(version.revision.number, numbers.empty() ? 1 : numbers.back() + 1));
	return numbers;
}

std::vector<Id> conflicts_of(const Versions &history)
{
	std::set<Id> lost;
	for (const Version &version : history) {
		if (!is_tip(history, version))
			continue;
		const Revision &revision = version.revision;
		lost.insert(revision.conflicts.begin(), revision.conflicts.end());
		// An automatic rollback matters only if it restored a revision that the winner never saw.
		const bool is_redundant =
			revision.is_automatic && std::ranges::none_of(history, [&](const Version &other) {
				return !other.revision.is_automatic && version.follows(other) &&
				       !history.back().follows(other);
			});
		if (!is_redundant && revision.document_hash != history.back().revision.document_hash)
			lost.insert(revision.id);
	}
	std::vector<Id> conflicts;
	for (std::size_t i = history.size(); i > 1; i--)
		if (const Id id = history[i - 2].revision.id; lost.contains(id))
			conflicts.push_back(id);
	return conflicts;
}

} // namespace neuwerk::leaderless
