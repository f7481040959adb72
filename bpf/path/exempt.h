// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Tests whether an address is in dataplane.nat.exempt.
#pragma once

#include "abi/config.h"
#include "path/parse.h"

NW_STEP bool nw_is_exempt(const struct nw_config *config, const struct nw_address *address)
{
	for (__u32 i = 0; i < NW_EXEMPT_LIMIT && i < config->exempt_count; i++)
		if ((address->word_be[3] & config->exempt[i].mask_be) == config->exempt[i].address_be)
			return !nw_is_ipv6_address(address);
	return false;
}
