// Numbers the values of a field by the sets that hold them, so that a long list is one range and not a factor
// of the number of boxes.
//
// All values begin in one class. Each set, the widest first, splits the classes that it intersects, and the
// part inside it directly follows the part outside. Sets that are disjoint or nested end as one range each.
#include "policy/classifier/forest.h"

#include <boost/sort/pdqsort/pdqsort.hpp>

#include <numeric>
#include <ranges>

namespace neuwerk::policy {

namespace {

constexpr std::size_t membership_limit_count = 1u << 22; // of a stretch in a set, over all sets
constexpr std::uint32_t none = ~0u;

// The field, cut wherever a set begins or ends.
class Stretches {
public:
	Stretches(std::span<const Intervals> sets, std::uint32_t max)
	{
		for (const Intervals &set : sets)
			for (const Interval &interval : set) {
				starts.push_back(interval.first);
				if (interval.last < max)
					starts.push_back(interval.last + 1);
			}
		boost::sort::pdqsort(starts.begin(), starts.end());
		starts.erase(std::ranges::unique(starts).begin(), starts.end());
	}

	[[nodiscard]] auto within(const Interval &interval) const
	{
		const auto index = [&](auto at) { return static_cast<std::uint32_t>(at - starts.begin()); };
		return std::views::iota(index(std::ranges::lower_bound(starts, interval.first)),
					index(std::ranges::upper_bound(starts, interval.last)));
	}

	std::vector<std::uint32_t> starts;
};

// Returns the class number of each stretch. The numbers are consecutive from 0.
std::vector<std::uint32_t> numbers_of(const Stretches &stretches, std::span<const Intervals> sets,
				      std::span<const std::uint32_t> widest_first)
{
	struct Class {
		std::uint32_t next = none;
		std::uint32_t split_by = none; // the set that `next` was made for
		std::uint32_t size = 0;
	};
	std::vector<std::uint32_t> class_of(stretches.starts.size());
	std::vector<Class> classes{{.size = static_cast<std::uint32_t>(class_of.size())}};
	for (const std::uint32_t set : widest_first)
		for (const Interval &interval : sets[set])
			for (const std::uint32_t stretch : stretches.within(interval)) {
				const std::uint32_t outside = class_of[stretch];
				if (std::exchange(classes[outside].split_by, set) != set) {
					classes.push_back({.next = classes[outside].next});
					classes[outside].next =
						static_cast<std::uint32_t>(classes.size() - 1);
				}
				class_of[stretch] = classes[outside].next;
				classes[outside].size--;
				classes[class_of[stretch]].size++;
			}
	std::vector<std::uint32_t> number_of_class(classes.size());
	for (std::uint32_t at = 0, number = 0; at != none; at = classes[at].next) {
		number_of_class[at] = number;
		number += classes[at].size != 0;
	}
	for (std::uint32_t &each : class_of)
		each = number_of_class[each];
	return class_of;
}

} // namespace

std::optional<Classes> classes_of(const std::vector<Intervals> &sets, std::uint32_t max)
{
	const Stretches stretches(sets, max);
	std::vector<std::size_t> widths(sets.size());
	for (std::size_t set = 0, membership_count = 0; set < sets.size(); set++) {
		for (const Interval &interval : sets[set])
			widths[set] += stretches.within(interval).size();
		membership_count += widths[set];
		if (membership_count > membership_limit_count)
			return std::nullopt;
	}
	std::vector<std::uint32_t> widest_first(sets.size());
	std::iota(widest_first.begin(), widest_first.end(), 0u);
	std::ranges::stable_sort(widest_first, std::greater(),
				 [&](std::uint32_t set) { return widths[set]; });
	const std::vector<std::uint32_t> numbers = numbers_of(stretches, sets, widest_first);

	Classes classes;
	for (std::size_t stretch = 0; stretch < numbers.size(); stretch++)
		classes.slices.push_back(
			{stretches.starts[stretch], NW_REF(NW_FIELD_DECISION, numbers[stretch])});
	for (const Intervals &set : sets) {
		Intervals numbered;
		for (const Interval &interval : set)
			for (const std::uint32_t stretch : stretches.within(interval))
				numbered.push_back({numbers[stretch], numbers[stretch]});
		classes.sets.push_back(merged(std::move(numbered)));
	}
	return classes;
}

} // namespace neuwerk::policy
