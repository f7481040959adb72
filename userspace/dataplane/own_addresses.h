// Writes the addresses of the data ports into the maps of their IP version.
#pragma once

#include "abi/config.h"
#include "abi/ipv6.h"
#include "policy/model/abi_address.h"

#include <algorithm>
#include <span>

namespace neuwerk::dataplane {

// Returns false and writes nothing if one family has too many addresses.
[[nodiscard]] inline bool set_own_addresses(std::span<const Address> addresses, nw_config &config,
					    nw_ipv6_config &ipv6)
{
	const auto count = std::ranges::count_if(addresses, &Address::is_ipv4);
	if (count > NW_OWN_ADDRESS_LIMIT || std::ssize(addresses) - count > NW_OWN_IPV6_LIMIT)
		return false;
	__u8 of_ipv4 = 0, of_ipv6 = 0;
	for (const Address &address : addresses)
		if (address.is_ipv4())
			config.own_address_be[of_ipv4++] = model::to_abi(address).word_be[3];
		else
			ipv6.own_address[of_ipv6++] = model::to_abi(address);
	config.own_address_count = of_ipv4;
	ipv6.own_address_count = of_ipv6;
	std::ranges::fill(std::span(config.own_address_be).subspan(of_ipv4), 0);
	return true;
}

} // namespace neuwerk::dataplane
