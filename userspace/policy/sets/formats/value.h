// Parses one item of a list: an address, a network, a range, a hostname, one of them with a port, or a URL.
#pragma once

#include "base/ip.h"
#include "base/result.h"

#include <string_view>
#include <vector>

namespace neuwerk::feeds {

struct Value {
	std::vector<Network> networks = {};
	std::string name = {}; // if it has no networks
	std::uint16_t port = 0;
	bool is_from_url = false;
};

[[nodiscard]] Result<Value> parse_value(std::string_view written);
[[nodiscard]] std::uint16_t port_of(std::string_view written); // 0: it is no port

} // namespace neuwerk::feeds
