// Reads a raw socket on each interface. The kernel does not deliver this host's own advertisements to it.
#include "features/pair/vrrp_listener.h"

#include "dataplane/host_services.h"

#include <netinet/in.h>
#include <netinet/ip.h>

#include <algorithm>
#include <array>
#include <cstring>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t vrrp_group = 0xe0000012; // 224.0.0.18
constexpr int read_limit_count = 64;

Fd open_vrrp_socket(std::uint32_t interface_index)
{
	Fd made(socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, dataplane::HostService::vrrp));
	const int index = static_cast<int>(interface_index);
	const ip_mreqn group{.imr_multiaddr = {htonl(vrrp_group)}, .imr_address = {}, .imr_ifindex = index};
	if (setsockopt(made.get(), SOL_SOCKET, SO_BINDTOIFINDEX, &index, sizeof index) != 0 ||
	    setsockopt(made.get(), IPPROTO_IP, IP_ADD_MEMBERSHIP, &group, sizeof group) != 0)
		made.reset();
	return made;
}

} // namespace

bool is_master_advertisement(std::string_view packet, std::uint32_t router_id,
			     const std::optional<Address> &unicast_peer)
{
	constexpr std::size_t vrrp_header_bytes = 8;
	constexpr unsigned version_3_advertisement = 0x31;
	const auto byte = [&](std::size_t at) { return unsigned{static_cast<std::uint8_t>(packet[at])}; };
	if (packet.size() < sizeof(iphdr))
		return false;
	const std::size_t start = std::size_t{4} * (byte(0) & 0xf);
	iphdr header{};
	std::memcpy(&header, packet.data(), sizeof header);
	const bool is_from_peer =
		unicast_peer ? ipv4(ntohl(header.saddr)) == *unicast_peer : header.ttl == MAXTTL;
	return packet.size() >= start + vrrp_header_bytes && is_from_peer &&
	       byte(start) == version_3_advertisement && byte(start + 1) == router_id && byte(start + 2) != 0;
}

std::set<Address> VrrpListener::poll(const std::vector<std::uint32_t> &interface_indexes,
				     std::uint32_t router_id, const std::optional<Address> &unicast_peer)
{
	std::erase_if(sockets_, [&](const auto &each) {
		return !each.second || std::ranges::count(interface_indexes, each.first) == 0;
	});
	for (const std::uint32_t index : interface_indexes)
		if (index != 0 && !sockets_.contains(index))
			sockets_.emplace(index, open_vrrp_socket(index));
	std::set<Address> senders;
	std::array<char, 128> packet{};
	for (const auto &[index, raw] : sockets_)
		for (int count = 0; count < read_limit_count; count++) {
			const ssize_t bytes = recv(raw.get(), packet.data(), packet.size(), 0);
			if (bytes < 0)
				break;
			iphdr header{};
			std::memcpy(&header, packet.data(), sizeof header);
			if (is_master_advertisement({packet.data(), static_cast<std::size_t>(bytes)},
						    router_id, unicast_peer))
				senders.insert(ipv4(ntohl(header.saddr)));
		}
	return senders;
}

} // namespace neuwerk::daemon
