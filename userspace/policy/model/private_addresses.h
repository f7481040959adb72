// Tells which addresses a wildcard or a feed does not open by default.
#pragma once

#include "base/ip.h"

#include <algorithm>
#include <array>
#include <vector>

namespace neuwerk::model {

// Returns the private and shared networks, and the services of cloud platforms.
[[nodiscard]] inline const std::vector<Network> &private_networks()
{
	using Bytes = Address::Bytes;
	constexpr std::array
		of_ipv4{
			Network{ipv4(0x0a000000), 8},  Network{ipv4(0xac100000), 12},
			Network{ipv4(0xc0a80000), 16}, Network{ipv4(0x7f000000), 8},
			Network{ipv4(0xa9fe0000), 16}, // link-local, with most metadata services
			Network{ipv4(0x64400000), 10}, // shared (RFC 6598), with Alibaba Cloud's metadata
			Network{ipv4(0xc0000000), 24}, // RFC 6890, with Oracle Cloud's metadata
			Network{ipv4(0xa83f8110), 32}, // Azure's platform address 168.63.129.16
		};
	static const std::vector<Network> all = [&] {
		std::vector<Network> networks{
			{Address(Bytes{0xfc}), 7},
			{Address(Bytes{0xfe, 0x80}), 9},                  // link-local and site-local
			{Address(Bytes{0, 0x64, 0xff, 0x9b, 0, 1}), 48}}; // NAT64 within a site (RFC 8215)
		for (const Network &network : of_ipv4) {
			constexpr std::uint8_t nat64_bits = 96; // RFC 6052
			Bytes behind_nat64{0, 0x64, 0xff, 0x9b};
			std::copy_n(network.address.bytes().rbegin(), sizeof(std::uint32_t),
				    behind_nat64.rbegin());
			networks.push_back(network);
			networks.push_back({Address(behind_nat64),
					    static_cast<std::uint8_t>(nat64_bits + network.length)});
		}
		return networks;
	}();
	return all;
}

[[nodiscard]] inline bool is_private_destination(const Address &address)
{
	return std::ranges::any_of(private_networks(),
				   [&](const Network &each) { return each.contains(address); });
}

} // namespace neuwerk::model
