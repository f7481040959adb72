// Derives the addresses of the sample clients from the address of their port.
#include "controller/host/sample_clients.h"

#include <netinet/in.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint16_t client_port = 49152, https_port = 443;

Address with_flipped_bit(const Address &address, unsigned position_from_end)
{
	Address::Bytes bytes = address.bytes();
	bytes.at(bytes.size() - 1 - position_from_end / 8) ^= 1U << position_from_end % 8;
	return Address(bytes);
}

bool is_host_in(const PortAddress &own, const Address &address)
{
	const bool has_broadcast = address.is_ipv4() && own.length < 31;
	return own.network().contains(address) &&
	       !(has_broadcast && (address == own.network().address ||
				   address == ipv4(address.to_ipv4() | ~0U >> own.length)));
}

} // namespace

std::vector<routing::Packet> sample_clients(const DataPortState &port, IpFamily family)
{
	const std::vector<PortAddress> &addresses =
		family == IpFamily::ipv4 ? port.addresses : port.ipv6_addresses;
	const Address &gateway = family == IpFamily::ipv4 ? port.gateway : port.ipv6_gateway;
	std::vector<PortAddress> usable = addresses;
	std::erase_if(usable, [](const PortAddress &each) {
		return !each.global || each.length == 0 || each.length == each.address.bit_count();
	});
	// A one-arm port may have a further network for its gateway.
	auto own = std::ranges::find_if(
		usable, [&](const PortAddress &each) { return !each.network().contains(gateway); });
	own = own == usable.end() ? usable.begin() : own;
	std::vector<routing::Packet> clients;
	if (own == usable.end() || !link_fault(port).empty())
		return clients;
	const Address near = with_flipped_bit(with_flipped_bit(own->address, 0), 1);
	const Address far = with_flipped_bit(own->address, own->address.bit_count() - own->length - 1);
	for (const Address &client : {near, far})
		if (is_host_in(*own, client) &&
		    std::ranges::count(addresses, client, &PortAddress::address) == 0)
			clients.push_back({client, public_address(family), port.index, IPPROTO_TCP,
					   client_port, https_port});
	return clients;
}

std::vector<routing::Packet> sample_clients(const DataplaneConfig &config, const Facts &facts,
					    IpFamily family)
{
	std::vector<routing::Packet> clients;
	for (std::size_t i = 0; i < facts.size(); i++)
		if (config.ports[i].side != NW_SIDE_OUTSIDE)
			std::ranges::copy(sample_clients(facts[i], family), std::back_inserter(clients));
	return clients;
}

} // namespace neuwerk::daemon
