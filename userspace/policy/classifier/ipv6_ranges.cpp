// Stores the ranges as a sorted list of their first addresses.
#include "policy/classifier/ipv6_ranges.h"

#include <algorithm>
#include <bit>
#include <optional>

namespace neuwerk::policy {

namespace {

using Key = std::array<std::uint64_t, 2>;

constexpr std::size_t keys_per_node = 1u << NW_RANGE_BITS;
constexpr std::uint32_t number_max = 0xffffffff; // the last range has all that are left

Key key_of(const Address &address)
{
	const auto [high, low] = std::bit_cast<Key>(address);
	return {std::byteswap(high), std::byteswap(low)};
}

// Returns the first address after the prefix, or nothing at the end of the address space.
std::optional<Key> end_of(const Network &prefix)
{
	if (prefix.length == 0)
		return {};
	auto [high, low] = key_of(prefix.address);
	if (prefix.length > 64)
		low += std::uint64_t{1} << (128 - prefix.length);
	if (low == 0)
		high += prefix.length > 64 ? 1 : std::uint64_t{1} << (64 - prefix.length);
	return high == 0 && low == 0 ? std::nullopt : std::optional(Key{high, low});
}

} // namespace

Ipv6Ranges::Ipv6Ranges(std::span<const Network> prefixes) : starts_(1)
{
	for (const Network &prefix : prefixes)
		if (!prefix.address.is_ipv4()) {
			starts_.push_back(key_of(prefix.address));
			starts_.push_back(end_of(prefix).value_or(Key()));
		}
	std::ranges::sort(starts_);
	starts_.erase(std::ranges::unique(starts_).begin(), starts_.end());
	starts_.shrink_to_fit();
}

Ipv6Ranges::Ipv6Ranges(const Ipv6Ranges &a, const Ipv6Ranges &b)
{
	std::ranges::set_union(a.starts_, b.starts_, std::back_inserter(starts_));
}

std::uint32_t Ipv6Ranges::number_of(const Key &key) const
{
	return NW_IPV6_FIRST +
	       static_cast<std::uint32_t>(std::ranges::upper_bound(starts_, key) - starts_.begin() - 1);
}

bool Ipv6Ranges::fits(std::span<const Network> prefixes) const
{
	return empty() || std::ranges::all_of(prefixes, [&](const Network &prefix) {
		       return prefix.address.is_ipv4() ||
			      (std::ranges::binary_search(starts_, key_of(prefix.address)) &&
			       std::ranges::binary_search(starts_, end_of(prefix).value_or(Key())));
	       });
}

Intervals Ipv6Ranges::intervals_of(const std::vector<Network> &prefixes) const
{
	if (empty())
		return policy::intervals_of(prefixes);
	Intervals set = intersection(policy::intervals_of(prefixes), ipv4_numbers);
	for (const Network &prefix : prefixes)
		if (!prefix.address.is_ipv4()) {
			const auto end = end_of(prefix);
			set.push_back(
				{number_of(key_of(prefix.address)), end ? number_of(*end) - 1 : number_max});
		}
	return merged(std::move(set));
}

Intervals Ipv6Ranges::renumbered(Intervals set, const Ipv6Ranges &finer) const
{
	const auto start_of = [&](std::uint32_t number) {
		return empty() || number < NW_IPV6_FIRST ? number
							 : finer.number_of(starts_[number - NW_IPV6_FIRST]);
	};
	for (Interval &each : set)
		each = {start_of(each.first),
			each.last == number_max ? number_max : start_of(each.last + 1) - 1};
	return set;
}

// Returns a realistic example address if the range contains one.
Address Ipv6Ranges::example_of(std::uint32_t number) const
{
	if (empty() || number < NW_IPV6_FIRST)
		return ipv4(number);
	Key key = starts_[std::min<std::size_t>(number - NW_IPV6_FIRST, starts_.size() - 1)];
	for (const Key usual :
	     {Key{key[0], key[1] + 1}, Key{0x2000ull << 48, 1}, Key{0x20010db8ull << 32, 1}})
		if (number_of(usual) == number_of(key))
			key = usual;
	return std::bit_cast<Address>(Key{std::byteswap(key[0]), std::byteswap(key[1])});
}

nw_ranges Ipv6Ranges::append_to(std::vector<nw_policy_node> &nodes) const
{
	const nw_ranges ranges{static_cast<__u32>(nodes.size()), static_cast<__u32>(starts_.size() - 1)};
	for (int shift = NW_RANGE_BITS * (NW_RANGE_LEVELS - 1); shift >= 0; shift -= NW_RANGE_BITS) {
		const std::size_t last = ranges.last >> shift;
		for (std::size_t first = 0; last != 0 && first <= last; first += keys_per_node) {
			std::array<Key, keys_per_node> keys{};
			for (std::size_t i = 0; i < keys.size(); i++)
				keys[i] =
					first + i <= last ? starts_[(first + i) << shift] : Key{~0ull, ~0ull};
			nodes.push_back(std::bit_cast<nw_policy_node>(keys));
		}
	}
	return ranges;
}

std::size_t Ipv6Ranges::node_count() const
{
	std::size_t count = 0;
	for (std::size_t last = starts_.size() - 1; last != 0; last >>= NW_RANGE_BITS)
		count += (last >> NW_RANGE_BITS) + 1;
	return count;
}

} // namespace neuwerk::policy
