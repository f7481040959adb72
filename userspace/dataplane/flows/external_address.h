// Chooses the external address of a client.
#pragma once

#include "dataplane/flows/tracker.h"

namespace neuwerk::dataplane {

// Returns an index into nw_config.external, or nothing if the client's pool has no address. The choice
// depends only on the client, the pool and the uplink, so it survives restarts (RFC 4787 REQ-2). Any thread
// may call this.
[[nodiscard]] std::optional<std::uint8_t> external_of(const DataplaneMemory &memory, const nw_address &client,
						      std::uint8_t uplink);

// Replaces the result of external_of() by the address that masquerade would take, if both are in
// nw_config.externals_by_next_hop.
[[nodiscard]] std::uint8_t external_for_next_hop(const nw_config &config, std::uint8_t external,
						 const Address &masqueraded);

} // namespace neuwerk::dataplane
