// Divides the ranges by radix steps until one node of keys tells the remaining ones apart.
#include "policy/classifier/range_index.h"

#include "abi/forest.h"
#include "abi/range_index.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <optional>

namespace neuwerk::policy {

namespace {

constexpr std::size_t segments_per_position = 4; // of a radix step, on average
constexpr std::size_t position_limit_count = 1u << 20;
constexpr std::size_t outlier_limit_count = 14; // at each end; they must not stretch a radix step
constexpr std::size_t addressable_node_count = 1u << (32 - NW_INDEX_FLAG_BITS - NW_INDEX_SHIFT_BITS);

struct RangeStart {
	std::uint64_t high, low;
};

// The values of one half of an address from `key` up to the next segment.
struct Segment {
	std::uint64_t key;
	std::uint32_t range;
	std::uint32_t inner_count = 0; // further ranges that start with this upper half
};
using Segments = std::span<const Segment>;

std::vector<Segment> upper_segments(std::span<const RangeStart> starts)
{
	std::vector<Segment> segments;
	for (std::uint32_t range = 0; range < starts.size(); range++) {
		const auto [high, low] = starts[range];
		if (segments.empty() || segments.back().key != high)
			segments.push_back({high, low == 0 ? range : range - 1});
		if (low == 0)
			continue;
		segments.back().inner_count++;
		if (high != UINT64_MAX && (range + 1 == starts.size() || starts[range + 1].high > high + 1))
			segments.push_back({high + 1, range});
	}
	return segments;
}

__u32 radix_code(std::size_t last, unsigned shift)
{
	return static_cast<__u32>(last << NW_INDEX_SHIFT_BITS | shift) << NW_INDEX_FLAG_BITS | NW_INDEX_RADIX;
}

bool is_searchable(Segments segments, std::uint64_t least)
{
	return segments.size() <= NW_NODE_WORDS &&
	       std::max(segments.back().key, least) - least <= NW_INDEX_OFFSET_MAX;
}

// A short key counts from `base` in units of 2^shift.
struct KeyScale {
	std::uint64_t base;
	unsigned shift;
};

// Returns nullopt unless one node of short keys can number the segments.
std::optional<KeyScale> short_key_scale(Segments segments, std::uint64_t least)
{
	if (segments.size() < 2 || segments.size() > NW_INDEX_SHORT_KEYS ||
	    std::ranges::any_of(segments, &Segment::inner_count))
		return std::nullopt;
	std::uint64_t bits = 0;
	for (const Segment &segment : segments.subspan(1))
		bits |= segment.key;
	const unsigned shift = std::countr_zero(bits);
	const std::uint64_t last = segments.back().key >> shift;
	const std::uint64_t width = std::min<std::uint64_t>(last - (least >> shift), NW_INDEX_SHORT_KEY_MAX);
	const std::uint64_t base = (last - width) << shift;
	return base < segments[1].key ? std::optional(KeyScale{base, shift}) : std::nullopt;
}

bool fits_one_node(Segments segments, std::uint64_t least)
{
	return is_searchable(segments, least) || short_key_scale(segments, least);
}

class IndexBuilder {
public:
	IndexBuilder(std::span<const RangeStart> starts, std::vector<nw_policy_node> &nodes)
	    : starts_(starts), nodes_(nodes)
	{
	}

	// No value below `least` reaches the step. The first segment contains `least`.
	nw_index_step build(Segments segments, std::uint64_t least, int depth)
	{
		if (depth == NW_INDEX_STEP_LIMIT)
			return {};
		const bool is_final = std::ranges::none_of(segments, &Segment::inner_count);
		if (!is_final && segments.size() == 1)
			return build_lower_half(segments.front(), depth);
		const std::uint32_t number = NW_IPV6_FIRST + segments.front().range;
		if (is_final && segments.size() <= 3) { // A single prefix needs no node.
			const std::uint64_t base = segments[segments.size() / 2].key;
			const std::uint64_t width = segments.size() == 3 ? segments.back().key - base : 1;
			if (std::has_single_bit(width))
				return {base, number,
					radix_code(segments.size() - 1, std::countr_zero(width)) |
						NW_INDEX_FINAL};
		}
		if (const auto scale = short_key_scale(segments, least)) {
			const __u32 operand =
				add_short_keys(segments, *scale) << NW_INDEX_SHIFT_BITS | scale->shift;
			return {scale->base, number, operand << NW_INDEX_FLAG_BITS | NW_INDEX_FINAL};
		}
		if (!is_searchable(segments, least))
			return build_radix(segments, least, depth);
		const __u32 code = add_keys(segments, least) << NW_INDEX_FLAG_BITS | NW_INDEX_SEARCH;
		if (is_final)
			return {least, number, code | NW_INDEX_FINAL};
		std::vector<nw_index_step> steps;
		for (const Segment &segment : segments)
			steps.push_back(build({&segment, 1}, segment.key, depth + 1));
		return {least, add_steps(steps), code};
	}

private:
	nw_index_step build_lower_half(const Segment &upper, int depth)
	{
		std::vector<Segment> segments{{0, upper.range}};
		for (std::uint32_t range = upper.range + 1; range <= upper.range + upper.inner_count; range++)
			segments.push_back({starts_[range].low, range});
		nw_index_step step = build(segments, 0, depth);
		step.code |= NW_INDEX_LOW_HALF;
		return step;
	}

	// Adjacent positions share their next step as long as one node holds all of their keys.
	nw_index_step build_radix(Segments segments, std::uint64_t least, int depth)
	{
		const std::size_t outliers = std::min(outlier_limit_count, segments.size() / 4);
		const std::uint64_t base = segments[1 + outliers].key;
		const std::uint64_t width = segments[segments.size() - 1 - outliers].key - base;
		const std::size_t position_count =
			std::clamp<std::size_t>(segments.size() / segments_per_position,
						NW_INDEX_STEPS_PER_NODE - 1, position_limit_count);
		const unsigned shift = std::bit_width(width / position_count);
		const std::size_t last = (width >> shift) + 1;
		const auto start_of = [&](std::size_t at) {
			return at == 0 ? least : base + ((at - 1) << shift);
		};
		const auto within = [&](std::size_t from, std::size_t to) {
			return Segments(
				std::ranges::upper_bound(segments, start_of(from), {}, &Segment::key) - 1,
				to == last ? segments.end()
					   : std::ranges::lower_bound(segments, start_of(to + 1), {},
								      &Segment::key));
		};
		std::vector<nw_index_step> steps;
		while (steps.size() <= last) {
			const std::size_t from = steps.size();
			std::size_t to = from;
			while (to < last && fits_one_node(within(from, to + 1), start_of(from)))
				to++;
			steps.resize(to + 1, build(within(from, to), start_of(from), depth + 1));
		}
		return {base, add_steps(steps), radix_code(last, shift)};
	}

	__u32 add_keys(Segments segments, std::uint64_t least)
	{
		std::array<std::uint64_t, NW_NODE_WORDS> keys{};
		keys.fill(NW_INDEX_OFFSET_MAX);
		for (std::size_t i = 1; i < segments.size(); i++)
			keys[i - 1] = segments[i].key - least - 1;
		nodes_.push_back(std::bit_cast<nw_policy_node>(keys));
		return static_cast<__u32>(nodes_.size() - 1);
	}

	__u32 add_short_keys(Segments segments, KeyScale scale)
	{
		std::array<std::uint32_t, NW_INDEX_SHORT_KEYS> keys{};
		keys.fill(NW_INDEX_SHORT_KEY_MAX);
		for (std::size_t i = 1; i < segments.size(); i++)
			keys[i - 1] =
				static_cast<std::uint32_t>((segments[i].key - scale.base - 1) >> scale.shift);
		nodes_.push_back(std::bit_cast<nw_policy_node>(keys));
		return static_cast<__u32>(nodes_.size() - 1);
	}

	__u32 add_steps(std::span<const nw_index_step> steps)
	{
		const std::size_t first = nodes_.size();
		nodes_.resize(first + (steps.size() + NW_INDEX_STEPS_PER_NODE - 1) / NW_INDEX_STEPS_PER_NODE);
		std::memcpy(&nodes_[first], steps.data(), steps.size_bytes());
		return static_cast<__u32>(first * NW_INDEX_STEPS_PER_NODE);
	}

	std::span<const RangeStart> starts_;
	std::vector<nw_policy_node> &nodes_;
};

// The lowest level of a B-tree lists the starts of all ranges.
nw_index_step index_of(const nw_ranges &tree, std::size_t tree_node_count, std::vector<nw_policy_node> &nodes,
		       std::size_t node_limit)
{
	std::vector<RangeStart> starts(tree.last + 1);
	if (tree.last != 0)
		std::memcpy(starts.data(),
			    &nodes[tree.first_node + tree_node_count - 1 - (tree.last >> NW_RANGE_BITS)],
			    std::span(starts).size_bytes());
	const std::size_t old_size = nodes.size();
	const nw_index_step root = IndexBuilder(starts, nodes).build(upper_segments(starts), 0, 0);
	if (nodes.size() <= std::min(node_limit, addressable_node_count))
		return root;
	nodes.resize(old_size);
	return {};
}

} // namespace

void add_range_index(Classifier &classifier, std::size_t node_limit)
{
	std::vector<nw_policy_node> &nodes = classifier.nodes;
	const Families &families = classifier.entries.families;
	auto head = std::bit_cast<nw_families>(nodes[NW_REF_INDEX(classifier.families)]);
	const nw_index_roots roots{
		index_of(head.source, families.source.node_count(), nodes, node_limit),
		index_of(head.destination, families.destination.node_count(), nodes, node_limit)};
	std::memcpy(head.zero, &roots, sizeof roots);
	nodes[NW_REF_INDEX(classifier.families)] = std::bit_cast<nw_policy_node>(head);
	nodes.shrink_to_fit();
}

} // namespace neuwerk::policy
