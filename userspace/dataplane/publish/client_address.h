// Predicts the external address that the poller gives to a client.
#pragma once

#include "base/ip.h"
#include "dataplane/maps/maps.h"

#include <optional>

namespace neuwerk::dataplane {

// Returns nothing if the client's pool has no address. Any thread may call this.
[[nodiscard]] std::optional<Address> external_address_of(const PinnedMaps &maps, const Address &client,
							 std::uint8_t uplink, const Address &masqueraded);

} // namespace neuwerk::dataplane
