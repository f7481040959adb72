// Holds the value of balancer.addresses, which the data ports must treat as addresses of this host.
#pragma once

#include "base/ip.h"

#include <vector>

namespace neuwerk::daemon {

// Read it with Config::of().
struct BalancerAddresses {
	std::vector<Address> all;
};

} // namespace neuwerk::daemon
