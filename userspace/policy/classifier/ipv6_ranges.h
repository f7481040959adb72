// Cuts the IPv6 address space into ranges at prefix boundaries, and numbers the ranges of one field
// (abi/families.h).
#pragma once

#include "abi/families.h"
#include "policy/classifier/intervals.h"

#include <array>
#include <span>

namespace neuwerk::policy {

inline const Intervals ipv4_numbers = {{0, NW_IPV6_FIRST - 1}}, ipv6_numbers = {{NW_IPV6_FIRST, 0xffffffff}};

class Ipv6Ranges {
public:
	Ipv6Ranges() = default; // for an IPv4-only policy, in which every number is an address
	explicit Ipv6Ranges(std::span<const Network> prefixes);
	Ipv6Ranges(const Ipv6Ranges &a, const Ipv6Ranges &b); // with the cuts of both

	[[nodiscard]] bool empty() const
	{
		return starts_.empty();
	}
	// Returns whether each prefix consists of whole ranges, which intervals_of() requires.
	[[nodiscard]] bool fits(std::span<const Network> prefixes) const;
	[[nodiscard]] Intervals intervals_of(const std::vector<Network> &prefixes) const; // of both families
	[[nodiscard]] Intervals renumbered(Intervals set, const Ipv6Ranges &finer) const;
	[[nodiscard]] Address example_of(std::uint32_t number) const;

	[[nodiscard]] nw_ranges append_to(std::vector<nw_policy_node> &nodes) const;
	[[nodiscard]] std::size_t node_count() const;

	bool operator==(const Ipv6Ranges &) const = default;

private:
	using Key = std::array<std::uint64_t, 2>; // an address, upper half first

	[[nodiscard]] std::uint32_t number_of(const Key &key) const;

	std::vector<Key> starts_; // ascending, from ::
};

} // namespace neuwerk::policy
