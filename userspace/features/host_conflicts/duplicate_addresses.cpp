// Sends ARP probes (RFC 5227), which change no neighbour's cache.
#include "features/host_conflicts/duplicate_addresses.h"

#include "base/text.h"
#include "controller/host/floating_addresses.h"
#include "controller/host/uplinks.h"
#include "controller/host/host.h"

#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <poll.h>

#include <cstring>

namespace neuwerk::daemon {

namespace {

constexpr int probe_timeout_ms = 100, probe_read_limit_count = 32;

bool is_answered(const DataPortState &port, const Address &address)
{
	const Fd arp(socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	sockaddr_ll broadcast{.sll_family = AF_PACKET,
			      .sll_protocol = htons(ETH_P_ARP),
			      .sll_ifindex = static_cast<int>(port.index),
			      .sll_halen = ETH_ALEN};
	std::ranges::fill(broadcast.sll_addr, 0xff);
	const auto *link = reinterpret_cast<const sockaddr *>(&broadcast);
	const in_addr_t wanted = htonl(address.to_ipv4());
	ether_arp packet{.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, sizeof wanted,
				    htons(ARPOP_REQUEST)}};
	std::ranges::copy(port.mac, packet.arp_sha);
	std::memcpy(packet.arp_tpa, &wanted, sizeof wanted);
	if (bind(arp.get(), link, sizeof broadcast) != 0 ||
	    sendto(arp.get(), &packet, sizeof packet, 0, link, sizeof broadcast) < 0)
		return false;
	pollfd readable{arp.get(), POLLIN, 0};
	for (int count = 0; count < probe_read_limit_count && poll(&readable, 1, probe_timeout_ms) > 0;
	     count++)
		if (recv(arp.get(), &packet, sizeof packet, MSG_DONTWAIT) == sizeof packet &&
		    std::memcmp(packet.arp_spa, &wanted, sizeof wanted) == 0 &&
		    !std::ranges::equal(port.mac, packet.arp_sha))
			return true;
	return false;
}

} // namespace

std::vector<std::string> survey_duplicate_addresses(const DataplaneConfig &config)
{
	const Facts ports = admits_vrrp(config) ? facts_of(config).value_or(Facts()) : Facts();
	if (ports.empty())
		return {};
	std::vector<std::string> warnings;
	for (const Address &address : permanent_external_addresses(config))
		if (is_answered(uplink_of(address, config, ports), address))
			warnings.push_back(text("another machine also holds the SNAT address ",
						format_address(address),
						": give each node its own, or let the address float with "
						"`neuwerkctl pair setup`"));
	return warnings;
}

} // namespace neuwerk::daemon
