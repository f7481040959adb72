// Halves a network until each part is wholly wanted or unwanted.
#include "base/networks.h"

#include <algorithm>

namespace neuwerk {

namespace {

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

std::vector<Network> networks_without(const Network &network, std::span<const Network> excluded)
{
	if (std::ranges::any_of(excluded, [&](const Network &each) { return encloses(each, network); }))
		return {};
	if (const auto inner = std::ranges::lower_bound(excluded, network, NetworkOrder());
	    inner == excluded.end() || !encloses(network, *inner))
		return {network};
	// A part is reached only if nothing excludes a wider one.
	return wanted_parts(network, [&](const Network &part) {
		const auto next = std::ranges::lower_bound(excluded, part, NetworkOrder());
		if (next == excluded.end() || !encloses(part, *next))
			return Share::all;
		return *next == part ? Share::none : Share::some;
	});
}

} // namespace neuwerk
