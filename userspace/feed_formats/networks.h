// Divides address ranges into networks, and knows the networks that the Internet does not route.
#pragma once

#include "base/ip.h"

#include <vector>

namespace neuwerk::feeds {

// Returns the fewest networks that cover exactly the range. Both ends have the same family.
[[nodiscard]] std::vector<Network> networks_between(const Address &first, const Address &last);

// The documentation ranges are not reserved here, because examples and tests use them as public addresses.
[[nodiscard]] std::vector<Network> public_parts(const Network &network);

} // namespace neuwerk::feeds
