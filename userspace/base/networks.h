// Divides address ranges and networks into smaller networks.
#pragma once

#include "base/ip.h"

#include <endian.h>

#include <bit>
#include <span>
#include <tuple>
#include <vector>

namespace neuwerk {

// An address as two numbers, for loops over large lists. GCC reads an Address byte by byte.
struct AddressWords {
	explicit AddressWords(const Address &address)
	{
		const auto words = std::bit_cast<std::array<std::uint64_t, 2>>(address);
		high = be64toh(words[0]);
		low = be64toh(words[1]);
	}
	[[nodiscard]] bool is_ipv4() const
	{
		return high == 0 && low >> 32 == 0xffff;
	}
	auto operator<=>(const AddressWords &) const = default;

	std::uint64_t high, low;
};

// Sorts IPv4 before IPv6, and a network directly before the networks inside it.
struct NetworkOrder {
	bool operator()(const Network &left, const Network &right) const
	{
		const AddressWords one(left.address), other(right.address);
		return std::tuple(!one.is_ipv4(), one, left.length) <
		       std::tuple(!other.is_ipv4(), other, right.length);
	}
};

[[nodiscard]] inline Network host_network(const Address &address)
{
	return {address, address.bit_count()};
}

[[nodiscard]] inline bool encloses(const Network &outer, const Network &inner)
{
	return outer.length <= inner.length && outer.contains(inner.address);
}

[[nodiscard]] inline bool networks_overlap(const Network &one, const Network &other)
{
	return encloses(one, other) || encloses(other, one);
}

// Returns the fewest networks that cover exactly the range. Both ends have the same family.
[[nodiscard]] std::vector<Network> networks_between(const Address &first, const Address &last);

// Returns the fewest networks that cover exactly what `excluded` leaves of a network. `excluded` is in
// NetworkOrder.
[[nodiscard]] std::vector<Network> networks_without(const Network &network,
						    std::span<const Network> excluded);

} // namespace neuwerk
