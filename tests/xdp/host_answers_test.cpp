// Checks that the real XDP program passes replies to this host's own traffic, and nothing else.
#include "private_corridor.h"

#include "packets/packet_text.h"
#include "path/packet.h"

#include <doctest/doctest.h>

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>
#include <string>

namespace {

using namespace neuwerk;
using xdp_test::PrivateCorridor;

constexpr dataplane::Sizes small{.flow_lines = 1024, .policy_nodes = 4096, .policy_decisions = 4096};
constexpr int passed = 2, dropped = 1; // XDP_PASS, XDP_DROP
constexpr const char *own = "100.64.255.254";
constexpr const char *remote = "100.64.0.7"; // assigned to lo, so that connections to it succeed

sockaddr_in address_of(const char *host, std::uint16_t port)
{
	sockaddr_in address{};
	address.sin_family = AF_INET;
	address.sin_port = htons(port);
	REQUIRE(inet_pton(AF_INET, host, &address.sin_addr) == 1);
	return address;
}

Fd bound(int kind, const char *host, std::uint16_t port)
{
	Fd made(socket(AF_INET, kind, 0));
	const sockaddr_in address = address_of(host, port);
	REQUIRE(bind(made.get(), reinterpret_cast<const sockaddr *>(&address), sizeof(address)) == 0);
	return made;
}

void connect_to(const Fd &from, std::uint16_t port)
{
	const sockaddr_in address = address_of(remote, port);
	REQUIRE(connect(from.get(), reinterpret_cast<const sockaddr *>(&address), sizeof(address)) == 0);
}

std::vector<std::uint8_t> frame_of(const std::string &line, const packets::Mac &mac)
{
	const auto packet = packets::read_packet(line);
	REQUIRE_MESSAGE(packet, (packet ? "" : packet.error().what));
	return *packets::frame_of(*packet, {}, mac, {0x02, 0, 0, 0, 0, 9});
}

// An appliance whose local addresses can reach each other. It runs packets through its two programs.
struct Gate {
	PrivateCorridor corridor;
	Fd inside, outside;

	static Gate make(std::vector<dataplane::HostService> services = {})
	{
		auto made = PrivateCorridor::make(small);
		REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
		const std::string add = "ip address add ";
		REQUIRE(std::system((add + own + "/32 dev lo && " + add + remote + "/32 dev lo").c_str()) ==
			0);
		dataplane::Settings settings;
		settings.own_addresses = {xdp_test::own_address};
		settings.external = {xdp_test::own_address};
		settings.timeouts = {7440, 30, 240, 60, 300, 10, 60, 0};
		settings.host_services = std::move(services);
		REQUIRE(made->corridor().configure(settings));
		auto inside = made->enforcing_program("inside"), outside = made->enforcing_program("outside");
		REQUIRE(inside);
		REQUIRE(outside);
		return {std::move(*made), std::move(*inside), std::move(*outside)};
	}
	[[nodiscard]] int arrives(const std::string &line) const
	{
		const auto frame = frame_of(line, xdp_test::outside_mac);
		return PrivateCorridor::run(outside, std::as_bytes(std::span(frame)));
	}
	[[nodiscard]] int arrives_inside(const std::string &line) const
	{
		const auto frame = frame_of(line, xdp_test::inside_mac);
		return PrivateCorridor::run(inside, std::as_bytes(std::span(frame)));
	}
	// Injects a router's ICMP error about a packet that this host has sent.
	[[nodiscard]] int arrives_about(const std::string &ours, const std::string &type) const
	{
		auto frame = frame_of("192.0.2.1 100.64.255.254 icmp " + type + " payload 28",
				      xdp_test::outside_mac);
		const auto quoted = frame_of(ours, xdp_test::outside_mac);
		std::copy_n(quoted.begin() + NW_ETHERNET_BYTES, 28,
			    frame.begin() + NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES + NW_ICMP_BYTES);
		return PrivateCorridor::run(outside, std::as_bytes(std::span(frame)));
	}
};

} // namespace

TEST_CASE("TCP comes back to a connection of exactly this tuple, and to no listener")
{
	const Gate gate = Gate::make();
	const Fd server = bound(SOCK_STREAM, remote, 443), service = bound(SOCK_STREAM, own, 22);
	REQUIRE(listen(server.get(), 5) == 0);
	REQUIRE(listen(service.get(), 5) == 0);
	const Fd client = bound(SOCK_STREAM, own, 30000);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:30000 tcp SYN,ACK") == dropped);
	connect_to(client, 443);

	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:30000 tcp SYN,ACK") == passed);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:30000 tcp ACK payload 9") == passed);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:30000 tcp RST") == passed);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:30000 tcp SYN") == dropped);
	CHECK(gate.arrives("100.64.0.7:444 100.64.255.254:30000 tcp ACK") == dropped);
	CHECK(gate.arrives("100.64.0.8:443 100.64.255.254:30000 tcp ACK") == dropped);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:30001 tcp ACK") == dropped);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:30000 udp") == dropped);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:22 tcp SYN") == dropped);
	CHECK(gate.arrives("100.64.0.7:443 100.64.255.254:22 tcp ACK") == dropped);
	CHECK(gate.arrives_inside("100.64.0.7:443 100.64.255.254:30000 tcp ACK") == dropped);
}

TEST_CASE("UDP comes back to a socket that is connected to this remote, and to no other")
{
	const Gate gate = Gate::make();
	const Fd client = bound(SOCK_DGRAM, own, 30000), open = bound(SOCK_DGRAM, own, 30001);
	CHECK(gate.arrives("100.64.0.7:53 100.64.255.254:30000 udp payload 9") == dropped);
	connect_to(client, 53);
	CHECK(gate.arrives("100.64.0.7:53 100.64.255.254:30000 udp payload 9") == passed);
	CHECK(gate.arrives("100.64.0.7:54 100.64.255.254:30000 udp payload 9") == dropped);
	CHECK(gate.arrives("100.64.0.8:53 100.64.255.254:30000 udp payload 9") == dropped);
	CHECK(gate.arrives("100.64.0.7:53 100.64.255.254:30001 udp payload 9") == dropped);
}

TEST_CASE("an awaited remote port reaches open sockets on ports that the kernel chose, and no service")
{
	const Gate gate = Gate::make({{.protocol = NW_PROTOCOL_UDP, .port = 123, .is_remote = true},
				      {.protocol = NW_PROTOCOL_UDP,
				       .port = 125,
				       .is_remote = true,
				       .sources = {{ipv4(0x64400007), 32}}}});
	const Fd clock = bound(SOCK_DGRAM, own, NW_HOST_PORT_FIRST),
		 last = bound(SOCK_DGRAM, own, NW_HOST_PORT_FIRST + NW_HOST_PORT_COUNT - 1),
		 service = bound(SOCK_DGRAM, own, 51820), time_server = bound(SOCK_DGRAM, own, 123);
	CHECK(gate.arrives("100.64.0.7:123 100.64.255.254:28672 udp payload 48") == passed);
	CHECK(gate.arrives("100.64.0.7:123 100.64.255.254:32767 udp payload 48") == passed);
	CHECK(gate.arrives("100.64.0.7:125 100.64.255.254:28672 udp payload 48") == passed);
	CHECK(gate.arrives("100.64.0.8:125 100.64.255.254:28672 udp payload 48") == dropped);
	CHECK(gate.arrives("100.64.0.7:125 100.64.255.254:125 udp payload 48") == dropped);
	CHECK(gate.arrives("100.64.0.7:124 100.64.255.254:28672 udp payload 48") == dropped);
	CHECK(gate.arrives("100.64.0.7:123 100.64.255.254:28673 udp payload 48") == dropped);
	CHECK(gate.arrives("100.64.0.7:123 100.64.255.254:51820 udp payload 48") == dropped);
	CHECK(gate.arrives("100.64.0.7:40000 100.64.255.254:123 udp payload 48") == dropped);
	CHECK(gate.arrives("100.64.0.7:123 100.64.255.254:123 udp payload 48") == dropped);
}

TEST_CASE("ICMP comes back when it answers a ping or is about a packet that this host could have sent")
{
	const Gate gate = Gate::make();
	const Fd client = bound(SOCK_DGRAM, own, 30000);
	connect_to(client, 53);
	CHECK(gate.arrives("100.64.0.7 100.64.255.254:9 icmp echo-reply payload 56") == passed);
	CHECK(gate.arrives("100.64.0.7:9 100.64.255.254 icmp echo-request payload 56") == dropped);
	CHECK(gate.arrives_inside("100.64.0.7 100.64.255.254:9 icmp echo-reply payload 56") == dropped);

	const char *const ours = "100.64.255.254:30000 100.64.0.7:53 udp";
	CHECK(gate.arrives_about(ours, "3/4") == passed);
	CHECK(gate.arrives_about(ours, "11/0") == passed);
	CHECK(gate.arrives_about(ours, "5/1") == dropped); // a redirect
	CHECK(gate.arrives_about("100.64.255.254:40000 100.64.0.7:53 udp", "3/4") ==
	      dropped); // a client's flow
	CHECK(gate.arrives_about("100.64.0.7:53 100.64.255.254:30000 udp", "3/4") == dropped);
	CHECK(gate.arrives_about("100.64.255.254:9 100.64.0.7 icmp echo-request", "11/0") == passed);
	CHECK(gate.arrives("192.0.2.1 100.64.255.254 icmp 3/4") == dropped); // quotes nothing
}
