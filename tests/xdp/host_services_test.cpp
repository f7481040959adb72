// The XDP program and the simulator admit exactly the packets that an entry of host_services describes.
#include "private_corridor.h"

#include "base/address.h"
#include "dataplane/publish/frame.h"
#include "dataplane/sim/sim.h"
#include "path/checksum.h"
#include "path/link_service.h"

#include <doctest/doctest.h>

#include <unistd.h>

#include <algorithm>
#include <cstring>

namespace {

using namespace neuwerk;
using dataplane::HostService;
using xdp_test::PrivateCorridor;

constexpr dataplane::Sizes small{.flow_lines = 1024, .policy_nodes = 4096, .policy_decisions = 4096};
constexpr int xdp_pass = 2;
constexpr std::uint8_t inside = 0, outside = 1;
constexpr std::uint8_t tcp = NW_PROTOCOL_TCP, udp = NW_PROTOCOL_UDP, vrrp = NW_PROTOCOL_VRRP;
constexpr const char *own = "10.0.0.1", *own6 = "2001:db8::1";
using Mac = std::array<std::uint8_t, 6>;
constexpr Mac group_mac = {0x01, 0, 0x5e, 0, 0, 0x12}, other_mac = {0x02, 0, 0, 0, 0, 0x77};

struct Arrival {
	std::uint8_t ingress;
	const char *source, *destination;
	std::uint8_t protocol;
	std::uint16_t port = 0;
	std::optional<Mac> mac = {}; // the default is the port's own
	std::uint8_t first_byte = 0; // of the payload of an IPv4 packet without ports
	std::uint16_t fragment = 0;  // flags and offset of IPv4
};

std::vector<std::uint8_t> bytes_of(const Arrival &arrival)
{
	const Address source = parse_address(arrival.source).value();
	const auto built =
		dataplane::frame_of({.source = source,
				     .destination = parse_address(arrival.destination).value(),
				     .protocol = arrival.protocol,
				     .source_port = 40000,
				     .destination_port = arrival.port},
				    arrival.mac.value_or(arrival.ingress == inside ? xdp_test::inside_mac
										   : xdp_test::outside_mac));
	std::vector<std::uint8_t> frame(built.size());
	std::memcpy(frame.data(), built.data(), built.size());
	if (!source.is_ipv4())
		return frame;
	const bool has_router_alert = arrival.protocol == NW_PROTOCOL_IGMP;
	if (has_router_alert)
		frame.insert(frame.end(), {0x94, 4, 0, 0});
	frame.insert(frame.end(), {arrival.first_byte, 0, 0, 0, 0, 0, 0, 0});
	auto *ip = reinterpret_cast<nw_wire_ipv4 *>(&frame[NW_ETHERNET_BYTES]);
	ip->version_and_words = has_router_alert ? 0x46 : 0x45;
	ip->total_bytes_be = NW_BE16(frame.size() - NW_ETHERNET_BYTES);
	ip->fragment_be = NW_BE16(arrival.fragment);
	ip->checksum_be = 0;
	ip->checksum_be = nw_checksum_of(&frame[NW_ETHERNET_BYTES], has_router_alert ? 24 : 20);
	return frame;
}

std::vector<Network> networks(std::initializer_list<const char *> written)
{
	std::vector<Network> parsed;
	for (const char *each : written)
		parsed.push_back(parse_network(each).value());
	return parsed;
}

// One program for all cases, because the verifier takes most of the time.
PrivateCorridor &shared_program()
{
	static PrivateCorridor made = PrivateCorridor::make(small, true).value();
	return made;
}

struct Host {
	dataplane::SimSpec spec{.ports = {{.mtu_bytes = 1500, .side = NW_SIDE_INSIDE},
					  {.mtu_bytes = 1500, .side = NW_SIDE_OUTSIDE}},
				.forwards_ipv6 = true};

	void configure(std::vector<HostService> services)
	{
		std::ranges::copy(xdp_test::inside_mac, spec.ports[inside].mac);
		std::ranges::copy(xdp_test::outside_mac, spec.ports[outside].mac);
		spec.settings.own_addresses = {parse_address(own).value(), parse_address(own6).value()};
		spec.settings.host_services = std::move(services);
		REQUIRE(shared_program().corridor().configure(spec.settings));
	}
	[[nodiscard]] bool receives(const Arrival &arrival) const
	{
		auto frame = bytes_of(arrival);
		const Fd program =
			shared_program()
				.enforcing_program(arrival.ingress == inside ? "inside" : "outside")
				.value();
		const bool is_passed =
			PrivateCorridor::run(program, std::as_bytes(std::span(frame))) == xdp_pass;
		const dataplane::Reaction simulated = dataplane::Sim(spec).receive(arrival.ingress, frame);
		CHECK((simulated.xdp == NW_VERDICT_passed_to_kernel) == is_passed);
		CHECK_FALSE(simulated.egress_port);
		return is_passed;
	}
};

// What a start of neuwerkd does before it configures the maps.
void attach_again()
{
	auto opened = dataplane::Corridor::open({.bpffs = shared_program().pin(""),
						 .ports = {{.interface = "inside", .side = NW_SIDE_INSIDE},
							   {.interface = "outside", .side = NW_SIDE_OUTSIDE}},
						 .sizes = small,
						 .forwards_ipv6 = true});
	REQUIRE_MESSAGE(opened, (opened ? "" : opened.error().what));
	shared_program().corridor() = std::move(*opened);
}

constexpr Arrival discover{inside, "0.0.0.0", "255.255.255.255", udp, 67, group_mac},
	solicit{inside, "fe80::2", "ff02::1:2", udp, 547, group_mac},
	advertisement{inside, "10.0.0.3", "224.0.0.18", vrrp, 0, group_mac},
	igmp_query{inside, "0.0.0.0", "224.0.0.1", NW_PROTOCOL_IGMP, 0, group_mac, NW_IGMP_QUERY};

} // namespace

TEST_CASE_FIXTURE(Host, "an entry admits only its side and its sources, in both families")
{
	configure({{.protocol = tcp, .port = 22, .side = NW_SIDE_INSIDE},
		   {.protocol = tcp,
		    .port = 22,
		    .side = NW_SIDE_OUTSIDE,
		    .sources = networks({"192.0.2.128/25", "2001:db8:f::/49"})},
		   {.protocol = tcp, .port = 80},
		   {.protocol = udp, .port = 161, .sources = networks({"::/0"})},
		   {.protocol = udp, .port = 162, .sources = networks({"0.0.0.0/0"})}});
	CHECK(receives({inside, "10.0.0.2", own, tcp, 22}));
	CHECK(receives({inside, "2001:db8::2", own6, tcp, 22}));
	CHECK_FALSE(receives({inside, "10.0.0.2", own, udp, 22}));
	CHECK_FALSE(receives({outside, "10.0.0.2", own, tcp, 22}));
	CHECK(receives({outside, "192.0.2.128", own, tcp, 22}));
	CHECK_FALSE(receives({outside, "192.0.2.127", own, tcp, 22}));
	CHECK(receives({outside, "2001:db8:f:7fff::1", own6, tcp, 22}));
	CHECK_FALSE(receives({outside, "2001:db8:f:8000::1", own6, tcp, 22}));
	CHECK(receives({outside, "192.0.2.127", own, tcp, 80}));
	CHECK(receives({outside, "2001:db8::2", own6, udp, 161}));
	CHECK_FALSE(receives({outside, "192.0.2.1", own, udp, 161}));
	CHECK(receives({outside, "192.0.2.1", own, udp, 162}));
	CHECK_FALSE(receives({outside, "2001:db8::2", own6, udp, 162}));
	CHECK(receives({.ingress = outside,
			.source = "192.0.2.128",
			.destination = own,
			.protocol = tcp,
			.port = 22,
			.fragment = NW_FRAGMENT_MORE}));
	CHECK_FALSE(receives({.ingress = outside,
			      .source = "192.0.2.127",
			      .destination = own,
			      .protocol = tcp,
			      .port = 22,
			      .fragment = NW_FRAGMENT_MORE}));
}

TEST_CASE_FIXTURE(Host, "the last source of the last entry counts, and one more is refused")
{
	std::vector<Network> sources(NW_HOST_SOURCE_LIMIT, parse_network("192.0.2.1").value());
	std::vector<HostService> services(NW_HOST_SERVICE_LIMIT,
					  {.protocol = tcp, .port = 22, .sources = sources});
	services.back().sources.back() = parse_network("192.0.2.2").value();
	configure(services);
	CHECK(receives({outside, "192.0.2.2", own, tcp, 22}));
	services.back().sources.push_back(sources[0]);
	CHECK_FALSE(shared_program().corridor().configure({.host_services = services}));
	CHECK(receives({outside, "192.0.2.2", own, tcp, 22}));
}

TEST_CASE_FIXTURE(Host, "udp entries for the DHCP ports admit no broadcast or multicast")
{
	configure({{.protocol = udp, .port = 67},
		   {.protocol = udp, .port = 547, .side = NW_SIDE_INSIDE},
		   {.protocol = NW_PROTOCOL_ICMP}});
	CHECK(receives({inside, "10.0.0.2", own, udp, 67}));
	for (const Arrival &arrival : {discover, solicit, advertisement, igmp_query})
		CHECK_FALSE(receives(arrival));
}

TEST_CASE_FIXTURE(Host, "dhcp and dhcpv6 each admit the requests of one family on their side")
{
	configure({{.protocol = udp, .port = 67, .is_dhcp = true, .side = NW_SIDE_INSIDE}});
	CHECK(receives(discover));
	CHECK(receives({inside, "10.0.0.77", "255.255.255.255", udp, 67, group_mac}));
	CHECK(receives({inside, "10.0.0.77", own, udp, 67}));
	CHECK_FALSE(receives({outside, "0.0.0.0", "255.255.255.255", udp, 67, group_mac}));
	CHECK_FALSE(receives({inside, "0.0.0.0", "255.255.255.255", udp, 69, group_mac}));
	CHECK_FALSE(receives({inside, "0.0.0.0", "255.255.255.255", udp, 67, other_mac}));
	CHECK_FALSE(receives({inside, "10.0.0.2", "192.0.2.1", udp, 67, group_mac}));
	CHECK_FALSE(
		receives({inside, "0.0.0.0", "255.255.255.255", udp, 67, group_mac, 0, NW_FRAGMENT_MORE}));
	CHECK_FALSE(receives({inside, "2001:db8::2", own6, udp, 67}));
	CHECK_FALSE(receives(solicit));
	CHECK_FALSE(receives(igmp_query));

	configure({{.protocol = udp, .port = 547, .is_dhcp = true, .side = NW_SIDE_INSIDE}});
	CHECK(receives(solicit));
	CHECK(receives({inside, "fe80::2", own6, udp, 547}));
	CHECK_FALSE(receives({outside, "fe80::2", "ff02::1:2", udp, 547, group_mac}));
	CHECK_FALSE(receives({inside, "fe80::2", "ff02::fb", udp, 5353, group_mac}));
	CHECK_FALSE(receives(discover));
}

TEST_CASE_FIXTURE(Host, "vrrp admits the advertisements of its peers and the queries of a switch")
{
	configure(
		{{.protocol = vrrp, .side = NW_SIDE_INSIDE, .sources = networks({"10.0.0.3", "fe80::/10"})}});
	CHECK(receives(advertisement));
	CHECK(receives({inside, "10.0.0.3", own, vrrp}));
	CHECK(receives({inside, "fe80::3", "ff02::12", vrrp, 0, group_mac}));
	CHECK(receives({inside, "fe80::3", own6, vrrp}));
	CHECK(receives({inside, "10.0.0.3", "224.0.0.18", NW_PROTOCOL_AH, 0, group_mac, vrrp}));
	CHECK(receives(igmp_query));
	CHECK_FALSE(receives({inside, "10.0.0.3", "224.0.0.18", NW_PROTOCOL_AH, 0, group_mac, tcp}));
	CHECK_FALSE(receives({inside, "10.0.0.3", "224.0.0.22", NW_PROTOCOL_IGMP, 0, group_mac, 0x22}));
	CHECK_FALSE(receives({inside, "10.0.0.4", "224.0.0.18", vrrp, 0, group_mac}));
	CHECK_FALSE(receives({outside, "10.0.0.3", "224.0.0.18", vrrp, 0, group_mac}));
	CHECK_FALSE(receives({inside, "10.0.0.3", "192.0.2.1", vrrp}));
	CHECK_FALSE(receives({inside, "fe80::3", "2001:db8::9", vrrp}));
	CHECK_FALSE(receives({inside, "10.0.0.3", own, vrrp, 0, other_mac}));
	CHECK_FALSE(receives({inside, "10.0.0.3", own, 47}));
}

TEST_CASE_FIXTURE(Host, "a new program admits the same packets before it is configured")
{
	configure({{.protocol = tcp, .port = 22}});
	REQUIRE(unlink(shared_program().pin("host_rules").c_str()) ==
		0); // as an earlier release left the maps
	attach_again();
	CHECK(receives({outside, "192.0.2.1", own, tcp, 22}));
	CHECK_FALSE(receives(discover));

	configure({{.protocol = tcp, .port = 22, .side = NW_SIDE_INSIDE}});
	attach_again();
	CHECK(receives({inside, "10.0.0.2", own, tcp, 22}));
	CHECK_FALSE(receives({outside, "192.0.2.1", own, tcp, 22}));
}
