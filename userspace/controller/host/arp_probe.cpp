// Sends and reads ARP on a packet socket.
#include "controller/host/arp_probe.h"

#include <netinet/if_ether.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <poll.h>

#include <algorithm>
#include <cstring>

namespace neuwerk::daemon {

namespace {

sockaddr_ll broadcast_on(const DataPortState &port)
{
	sockaddr_ll broadcast{.sll_family = AF_PACKET,
			      .sll_protocol = htons(ETH_P_ARP),
			      .sll_ifindex = static_cast<int>(port.index),
			      .sll_halen = ETH_ALEN};
	std::ranges::fill(broadcast.sll_addr, 0xff);
	return broadcast;
}

bool send_arp_request(const Fd &socket, const DataPortState &port, std::uint32_t sender_be,
		      std::uint32_t target_be)
{
	ether_arp packet{.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN, sizeof target_be,
				    htons(ARPOP_REQUEST)}};
	std::ranges::copy(port.mac, packet.arp_sha);
	std::memcpy(packet.arp_spa, &sender_be, sizeof sender_be);
	std::memcpy(packet.arp_tpa, &target_be, sizeof target_be);
	const sockaddr_ll link = broadcast_on(port);
	return sendto(socket.get(), &packet, sizeof packet, MSG_DONTWAIT,
		      reinterpret_cast<const sockaddr *>(&link), sizeof link) >= 0;
}

} // namespace

void ArpAnnouncer::announce(const DataPortState &port, const Address &address)
{
	if (!socket_)
		socket_ = Fd(socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	(void)send_arp_request(socket_, port, htonl(address.to_ipv4()), htonl(address.to_ipv4()));
}

ArpProbe::ArpProbe(const DataPortState &port, const Address &address)
    : socket_(socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0)), own_mac_(port.mac),
      address_be_(htonl(address.to_ipv4()))
{
	const sockaddr_ll link = broadcast_on(port);
	if (bind(socket_.get(), reinterpret_cast<const sockaddr *>(&link), sizeof link) != 0 ||
	    !send_arp_request(socket_, port, 0, address_be_))
		socket_.reset();
}

std::optional<ArpProbe::Mac> ArpProbe::answer(Duration timeout)
{
	constexpr int read_limit_count = 256;
	const Instant until = std::chrono::steady_clock::now() + timeout;
	pollfd readable{socket_.get(), POLLIN, 0};
	for (int count = 0; socket_ && !answer_ && count < read_limit_count; count++) {
		const Duration left = std::max(until - std::chrono::steady_clock::now(), Duration());
		if (poll(&readable, 1, static_cast<int>(left / std::chrono::milliseconds(1))) <= 0)
			break;
		if (ether_arp packet{};
		    recv(socket_.get(), &packet, sizeof packet, MSG_DONTWAIT) == sizeof packet &&
		    std::memcmp(packet.arp_spa, &address_be_, sizeof address_be_) == 0 &&
		    !std::ranges::equal(own_mac_, packet.arp_sha))
			answer_ = std::to_array(packet.arp_sha);
	}
	return answer_;
}

} // namespace neuwerk::daemon
