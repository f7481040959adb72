// Writes the external addresses and their pools into the maps.
#pragma once

#include "abi/config.h"
#include "abi/nat.h"
#include "policy/model/abi_address.h"

#include <algorithm>
#include <array>
#include <bit>
#include <span>

namespace neuwerk::dataplane {

// Flow entries hold an index into config.external, so an address keeps its index, and a removed one leaves a
// gap. Without any address the old ones stay, and their flows wait for the port to get its address back.
// The pools of `settings` refer to positions in `addresses`, of which there are at most NW_EXTERNAL_LIMIT.
inline void set_external_addresses(std::span<const Address> addresses, nw_nat_config settings,
				   nw_config &config, nw_nat_config &nat)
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
	for (__u8 &pool : settings.pool) {
		unsigned mask = 0;
		for (std::size_t i = 0; i < addresses.size(); i++)
			mask |= pool >> i & 1 ? bit_of[i] : 0;
		pool = static_cast<__u8>(mask);
	}
	nat = settings;
	config.external_count = static_cast<__u8>(std::bit_width(used));
	for (int slot = 0; used && slot < NW_EXTERNAL_LIMIT; slot++)
		if (!(used >> slot & 1))
			config.external[slot] = {};
}

} // namespace neuwerk::dataplane
