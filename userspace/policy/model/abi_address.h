// Converts addresses to and from their form in the pinned maps.
#pragma once

#include "abi/flow.h"
#include "base/ip.h"

#include <bit>

namespace neuwerk::model {

[[nodiscard]] constexpr nw_address to_abi(const Address &address)
{
	return std::bit_cast<nw_address>(address);
}

[[nodiscard]] constexpr Address from_abi(const nw_address &address)
{
	return std::bit_cast<Address>(address);
}

} // namespace neuwerk::model
