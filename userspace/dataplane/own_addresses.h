// Writes the addresses of the data ports into the maps of their IP version.
#pragma once

#include "abi/config.h"
#include "abi/ipv6.h"
#include "policy/model/abi_address.h"

#include <algorithm>
#include <array>
#include <span>

namespace neuwerk::dataplane {

// Returns false and writes nothing if one family has too many addresses.
[[nodiscard]] inline bool set_own_addresses(std::span<const Address> addresses, nw_config &config,
					    nw_ipv6_config &ipv6)
{
	const auto count = std::ranges::count_if(addresses, &Address::is_ipv4);
	if (count > NW_OWN_ADDRESS_LIMIT || std::ssize(addresses) - count > NW_OWN_IPV6_LIMIT)
		return false;
	std::array<__be32, NW_OWN_ADDRESS_LIMIT> ipv4_be{};
	__u8 of_ipv4 = 0;
	__u32 of_ipv6 = 0;
	for (const Address &address : addresses)
		if (address.is_ipv4())
			ipv4_be[of_ipv4++] = model::to_abi(address).word_be[3];
		else
			ipv6.own_address[of_ipv6++] = model::to_abi(address);
	std::ranges::copy(std::span(ipv4_be).first(NW_FIRST_OWN_ADDRESSES), config.own_address_be);
	std::ranges::copy(std::span(ipv4_be).last(NW_MORE_OWN_ADDRESSES), config.more_own_address_be);
	config.own_address_count = of_ipv4;
	ipv6.own_address_count = of_ipv6;
	return true;
}

} // namespace neuwerk::dataplane
