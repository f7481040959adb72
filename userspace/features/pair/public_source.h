// Makes this host's own connections use the floating address where its own one is private.
//
// With a single public address, an uplink has a private address that the provider does not route. The kernel
// would choose it as the source, because it is the first one on the interface.
#pragma once

#include "features/pair/floating_layout.h"

namespace neuwerk::daemon {

// Whether the uplink has only private addresses, outside the network of its gateway.
[[nodiscard]] bool has_unroutable_address(const DataPortState &uplink);

// Use it from one thread.
class PublicSource {
public:
	// Follows the main routing table and the addresses that this node has now.
	[[nodiscard]] Result<> update(const std::vector<FloatingAddress> &floating, const Facts &ports);

private:
	bool may_be_installed_ = true; // An earlier process may have left its rule.
};

} // namespace neuwerk::daemon
