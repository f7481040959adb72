// Computes a lower bound of the work that diagram_slices.cpp charges.
//
// The builder pays once for each distinct list of entries that reaches a field. This file makes the same
// sweeps, but knows a list only by the sums of its entries' hashes and costs, which an event updates in
// logarithmic time. It never forms the lists of the last field, where most of the work is.
//
// Each simplification can only lower the bound:
// 1. A list ends at its first certain match, without the audit rules after it.
// 2. Two lists with the same hash count once.
// 3. Nodes, set tests, grants and the slices of the last field are free.
// 4. Of the lists that one sweep finds, those of less than average length are not followed.
#include "policy/classifier/work_bound.h"

#include "policy/classifier/bitmap.h"

#include <boost/sort/pdqsort/pdqsort.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include <algorithm>
#include <numeric>
#include <random>

namespace neuwerk::policy {

namespace {

// The proof is abandoned after this many steps, or once a step yields too little to be worth its time.
constexpr std::uint64_t proof_step_limit_count = 1u << 22;
constexpr std::uint64_t proof_free_step_count = 1u << 16;
constexpr std::uint64_t proof_units_per_step_min = 64;

struct ListSums {
	std::uint64_t hash = 0;
	std::uint32_t count = 0, event_count = 0; // An overflow lowers the bound.

	void operator+=(const ListSums &other)
	{
		hash += other.hash;
		count += other.count;
		event_count += other.event_count;
	}
	ListSums operator-() const
	{
		return {-hash, -count, -event_count};
	}
};

// A Fenwick tree.
class PrefixSums {
public:
	explicit PrefixSums(std::size_t size) : tree_(size) {}

	void add(std::size_t position, const ListSums &sums)
	{
		for (; position < tree_.size(); position |= position + 1)
			tree_[position] += sums;
	}
	[[nodiscard]] ListSums before(std::size_t end) const
	{
		ListSums sums;
		for (; end != 0; end &= end - 1)
			sums += tree_[end - 1];
		return sums;
	}

private:
	std::vector<ListSums> tree_;
};

class WorkBound {
public:
	WorkBound(const Entries &all, Work &work) : all_(all), work_(work), hashes_(all.entries.size())
	{
		// NOLINTNEXTLINE(cert-msc32-c,cert-msc51-cpp): every node must give the same message
		std::ranges::generate(hashes_, std::mt19937_64());
		for (std::size_t field = 0; field < NW_FIELD_COUNT; field++) {
			std::vector<bool> is_used(all.sets[field].size());
			for (const Entry &entry : all.entries) {
				// Entries with the same set may share their events, so only the first one
				// counts.
				const std::uint32_t set = entry.set[field];
				const Intervals &intervals = all.sets[field][set];
				const bool counts = set != full_set && !is_used[set] && !intervals.empty();
				event_counts_[field].push_back(static_cast<std::uint32_t>(
					counts ? 2 * intervals.size() -
							 (intervals.back().last >= field_max[field])
					       : 0));
				is_used[set] = true;
			}
		}
	}

	// Charges the lists that `list` leads to in the later fields.
	void sweep(std::size_t field, std::span<const std::uint32_t> list)
	{
		const std::vector<std::uint64_t> events = events_of(field, list);
		const std::vector<NewList> found = charge_slices(field + 1, list, events);
		std::size_t total_count = 0, replayed = 0;
		for (const NewList &each : found)
			total_count += each.count;
		Bitmap held(list.size());
		for (const NewList &each : found) {
			if (is_over() || each.count * found.size() < total_count)
				continue;
			for (; replayed <= each.last_event; replayed++)
				held.assign(static_cast<std::uint32_t>(events[replayed]) >> 1, 1,
					    events[replayed] & 1);
			std::vector<std::uint32_t> narrowed;
			for (std::size_t at = held.next(0); narrowed.size() < each.count;
			     at = held.next(at + 1))
				narrowed.push_back(list[at]);
			sweep(field + 1, narrowed);
		}
	}

private:
	struct NewList {
		std::size_t last_event, count;
	};

	// Returns the lists that are new in the field `next`, unless that is the last one.
	std::vector<NewList> charge_slices(std::size_t next, std::span<const std::uint32_t> list,
					   std::span<const std::uint64_t> events)
	{
		std::vector<NewList> found;
		PrefixSums sums(list.size());
		Bitmap certain(list.size());
		for (std::size_t i = 0; i < events.size() && !is_over(); i++, step_count_++) {
			const std::uint32_t at = static_cast<std::uint32_t>(events[i]) >> 1, index = list[at];
			const bool begins = events[i] & 1;
			const Entry &entry = all_.entries[index];
			const ListSums own{hashes_[index], 1, event_counts_[next][index]};
			sums.add(at, begins ? own : -own);
			if (entry.is_free_from(next) && entry.address_set == 0)
				certain.assign(at, 1, begins);
			if (i + 1 < events.size() && events[i + 1] >> 32 == events[i] >> 32)
				continue;
			const std::size_t end = std::min(certain.next(0), list.size() - 1) + 1;
			const ListSums slice = sums.before(end);
			if (slice.count <= 1 || !seen_[next].insert(slice.hash).second)
				continue;
			const std::uint64_t units =
				slice.count * units_per_stored_index + slice.event_count * units_per_event;
			work_.charge(entry.group, units);
			units_ += units;
			if (next + 1 < NW_FIELD_COUNT)
				found.push_back({i, slice.count});
		}
		return found;
	}

	[[nodiscard]] bool is_over() const
	{
		const std::uint64_t earned = proof_free_step_count + NW_FIELD_COUNT * hashes_.size() +
					     units_ / proof_units_per_step_min;
		return work_.is_spent() || step_count_ > std::min(earned, proof_step_limit_count);
	}

	// Each is value << 32 | position << 1 | whether the entry begins to match. Too many end the proof.
	std::vector<std::uint64_t> events_of(std::size_t field, std::span<const std::uint32_t> list)
	{
		const auto set_of = [&](std::uint32_t index) -> const Intervals & {
			return all_.sets[field][all_.entries[index].set[field]];
		};
		std::size_t count = 0;
		for (const std::uint32_t index : list)
			count += 2 * set_of(index).size();
		std::vector<std::uint64_t> events;
		if (count > proof_step_limit_count / NW_FIELD_COUNT) {
			step_count_ += proof_step_limit_count;
			return events;
		}
		events.reserve(count);
		for (std::uint64_t at = 0; at < list.size(); at++)
			for (const Interval &interval : set_of(list[at])) {
				events.push_back(std::uint64_t{interval.first} << 32 | at << 1 | 1);
				if (interval.last < field_max[field])
					events.push_back(std::uint64_t{interval.last + 1} << 32 | at << 1);
			}
		boost::sort::pdqsort(events.begin(), events.end());
		return events;
	}

	const Entries &all_;
	Work &work_;
	std::vector<std::uint64_t> hashes_;                                   // by entry
	std::array<std::vector<std::uint32_t>, NW_FIELD_COUNT> event_counts_; // by field and entry
	std::array<boost::unordered_flat_set<std::uint64_t>, NW_FIELD_COUNT> seen_;
	std::uint64_t step_count_ = 0, units_ = 0;
};

} // namespace

void spend_if_too_complex(const Entries &entries, Work &work)
{
	std::vector<std::uint32_t> everything(entries.entries.size());
	std::iota(everything.begin(), everything.end(), 0u);
	Work trial = work;
	WorkBound(entries, trial).sweep(0, everything);
	if (trial.is_spent())
		work = std::move(trial);
}

} // namespace neuwerk::policy
