// Writes the external addresses, their pools and the exempt networks into the maps.
#pragma once

#include "abi/config.h"
#include "abi/nat.h"
#include "policy/model/abi_address.h"

#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <bit>
#include <span>

namespace neuwerk::dataplane {

// Flow entries hold an index into config.external, so an address keeps its index, and a removed one leaves a
// gap. Without any address the old ones stay, and their flows wait for the port to get its address back.
// The pools of `settings` and the masks of the ports refer to positions in `addresses`, of which there are at
// most NW_EXTERNAL_LIMIT.
inline void set_external_addresses(std::span<const Address> addresses, nw_nat_config settings,
				   nw_config &config, nw_nat_config &nat,
				   std::span<const std::uint8_t> foreign_by_port = {},
				   std::uint8_t by_next_hop = 0)
{
	std::array<unsigned, NW_EXTERNAL_LIMIT> bit_of{}; // by position
	unsigned used = 0;
	for (std::size_t i = 0; i < addresses.size(); i++)
		for (int slot = 0; slot < NW_EXTERNAL_LIMIT && !bit_of[i]; slot++)
			if (model::from_abi(config.external[slot]) == addresses[i])
				used |= bit_of[i] = 1u << slot;
	for (std::size_t i = 0; i < addresses.size(); i++) {
		if (bit_of[i])
			continue;
		const int slot = std::countr_one(used);
		config.external[slot] = model::to_abi(addresses[i]);
		used |= bit_of[i] = 1u << slot;
	}
	if (std::ranges::all_of(settings.pool, std::logical_not()))
		settings.pool[0] = UINT8_MAX;
	const auto slots_of = [&](unsigned positions) {
		unsigned mask = 0;
		for (std::size_t i = 0; i < addresses.size(); i++)
			mask |= positions >> i & 1 ? bit_of[i] : 0;
		return static_cast<__u8>(mask);
	};
	std::ranges::transform(settings.pool, settings.pool, slots_of);
	for (std::size_t port = 0; used && port < foreign_by_port.size(); port++)
		config.port[port].foreign_externals = slots_of(foreign_by_port[port]);
	config.externals_by_next_hop = slots_of(by_next_hop);
	nat = settings;
	config.external_count = static_cast<__u8>(std::bit_width(used));
	for (int slot = 0; used && slot < NW_EXTERNAL_LIMIT; slot++)
		if (!(used >> slot & 1))
			config.external[slot] = {};
}

inline void set_exempt_networks(std::span<const Network> networks, nw_config &config)
{
	std::ranges::transform(networks, config.exempt, [](const Network &network) {
		return nw_ipv4_network{htonl(network.address.to_ipv4()),
				       htonl(static_cast<std::uint32_t>(~0ULL << (32 - network.length)))};
	});
	config.exempt_count = static_cast<__u32>(networks.size());
}

} // namespace neuwerk::dataplane
