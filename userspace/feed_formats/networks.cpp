// Halves a network until each part is wholly wanted or unwanted.
#include "feed_formats/networks.h"

#include <algorithm>

namespace neuwerk::feeds {

namespace {

// From RFC 6890. All public IPv6 addresses lie in 2000::/3.
constexpr Network reserved_networks[] = {{ipv4(0x00000000), 8},
					 {ipv4(0x0a000000), 8},
					 {ipv4(0x64400000), 10},
					 {ipv4(0x7f000000), 8},
					 {ipv4(0xa9fe0000), 16},
					 {ipv4(0xac100000), 12},
					 {ipv4(0xc0000000), 24},
					 {ipv4(0xc0a80000), 16},
					 {ipv4(0xc6120000), 15},
					 {ipv4(0xe0000000), 3},
					 {Address(Address::Bytes{0x00}), 3},
					 {Address(Address::Bytes{0x40}), 2},
					 {Address(Address::Bytes{0x80}), 1}};

enum class Share { all, some, none };

Address last_of(const Network &network)
{
	Address::Bytes bytes = network.address.bytes();
	int host_bits = network.address.bit_count() - network.length;
	for (auto byte = bytes.rbegin(); host_bits > 0; ++byte, host_bits -= 8)
		*byte |= static_cast<std::uint8_t>(0xff >> (8 - std::min(host_bits, 8)));
	return Address(bytes);
}

std::vector<Network> wanted_parts(const Network &whole, const auto &wanted_share)
{
	std::vector<Network> parts;
	for (std::vector<Network> open{whole}; !open.empty();) {
		const Network network = open.back();
		open.pop_back();
		const Share share = wanted_share(network);
		if (share == Share::all)
			parts.push_back(network);
		if (share != Share::some)
			continue;
		const auto length = static_cast<std::uint8_t>(network.length + 1);
		open.push_back(Network::around(last_of(network), length));
		open.push_back({network.address, length});
	}
	return parts;
}

} // namespace

std::vector<Network> networks_between(const Address &first, const Address &last)
{
	return wanted_parts(Network::around(first, 0), [&](const Network &network) {
		if (last < network.address || last_of(network) < first)
			return Share::none;
		return first <= network.address && last_of(network) <= last ? Share::all : Share::some;
	});
}

std::vector<Network> public_parts(const Network &network)
{
	return wanted_parts(network, [](const Network &part) {
		for (const Network &reserved : reserved_networks)
			if (reserved.length <= part.length ? reserved.contains(part.address)
							   : part.contains(reserved.address))
				return reserved.length <= part.length ? Share::none : Share::some;
		return Share::all;
	});
}

} // namespace neuwerk::feeds
