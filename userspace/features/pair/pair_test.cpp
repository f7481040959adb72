// Tests the configuration of a pair, its generated files, and the wait before a takeover.
#include "features/pair/pair.h"

#include "base/text.h"
#include "controller/config/proxy_ports.h"
#include "controller/host/fake_routes.h"
#include "features/pair/address_check.h"
#include "features/pair/keepalived_config.h"
#include "features/pair/own_address.h"
#include "features/pair/pair_setup.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

const std::string two_ports = "version: 1\ndataplane:\n  ports: [{interface: eth1, side: inside}, "
			      "{interface: eth0, side: outside}]\n";
const PairSetup first{.node = "1",
		      .peer = "10.0.0.252",
		      .inside_addresses = {"10.0.0.1"},
		      .outside_addresses = {"203.0.113.100"}};
const PairSetup without_addresses{.node = "1", .peer = "10.0.2.252"};
const std::string with_elastic_address = "cloud: {aws: {route_tables: rtb-1, elastic_address: eipalloc-1}}\n";
const std::array sections{&Pair::config_section};

DataPortState working_port(const char *interface, std::uint32_t index, const char *address)
{
	return {.interface = interface,
		.index = index,
		.up = true,
		.has_xdp = true,
		.addresses = {{*parse_address(address), 24, true}}};
}

Facts pair_ports()
{
	Facts ports{working_port("eth1", 2, "10.0.0.251"), working_port("eth0", 3, "203.0.113.1")};
	ports[1].gateway = *parse_address("203.0.113.9");
	return ports;
}

// Returns keepalived.conf, or the error.
std::string generate(const PairSetup &options, const std::string &yaml = two_ports,
		     const Facts &ports = pair_ports())
{
	const auto file = parse_config(with_pair_section(yaml, options), {}, sections)
				  .and_then([&](const Config &config) {
					  return check_pair_addresses(config, ports).and_then([&] {
						  return keepalived_config(config, ports, {Address(), 8080});
					  });
				  });
	return file ? *file : file.error().what;
}

} // namespace

TEST_CASE("the section implies the fabric, the host services and NAT, also after config explain")
{
	const std::string written = with_pair_section(two_ports, first);
	for (const std::string &yaml : {written, explain_config(written, {}, sections).value()}) {
		const Config config = parse_config(yaml, {}, sections).value();
		CHECK(config.gossip.records_fabric == "pair");
		CHECK_FALSE(config.gossip.fabrics.at(0).has_event_acl);
		CHECK(config.dataplane.host_services.size() == 4);
		CHECK(config.dataplane.snat_addresses == std::vector{*parse_address("203.0.113.100")});
		CHECK(permanent_external_addresses(config.dataplane).empty());
	}
}

TEST_CASE("the nodes divide the usable NAT ports evenly")
{
	for (const auto &[low, high, second] : {std::array<std::uint16_t, 3>{0, 0, 35328},
						{40000, 40001, 40001},
						{28670, 32769, 32768},
						{30000, 32771, 32770}}) {
		CHECK(own_nat_ports({.first_port = low, .last_port = high, .pair_node = 1}).last ==
		      second - 1);
		CHECK(own_nat_ports({.first_port = low, .last_port = high, .pair_node = 2}).first == second);
	}
}

TEST_CASE("the setup replaces only its own section")
{
	CHECK(with_pair_section("a: 1 # one\npair:\r\n  node: 1\n\n# two\nb:\n  pair: 3", {.node = "2"}) ==
	      "a: 1 # one\npair:\n  node: 2\n\n# two\nb:\n  pair: 3\n");
}

TEST_CASE("the setup names a typing error")
{
	const auto says = [](auto PairSetup::*option, const char *value, const char *error) {
		PairSetup options = first;
		options.*option = {value};
		CHECK_MESSAGE(generate(options).contains(error), generate(options));
	};
	says(&PairSetup::node, "", "node is missing");
	says(&PairSetup::peer, "10.0.0.251", "the peer is the other node");
	says(&PairSetup::peer, "10.0.0.1", "is used twice");
	says(&PairSetup::peer, "10.0.1.252", "in no network of an inside port");
	says(&PairSetup::peer, "10.0.0.252\n  router_id: 5", "pair.peer: ");
	says(&PairSetup::inside_addresses, "10.0.0.251", "give the port another one first");
	says(&PairSetup::inside_addresses, "10.0.0.255", "the broadcast address of 10.0.0.0/24");
	says(&PairSetup::peer, "10.0.0.0", "the network address");
	says(&PairSetup::sync_peer, "203.0.113.1", "this node's own address on eth0");
	says(&PairSetup::outside_addresses, "203.0.113.9", "the upstream router on eth0");
	says(&PairSetup::outside_addresses, "10.0.0.100", "in the inside network of eth1");
	says(&PairSetup::outside_addresses, "224.0.0.18", "not a valid unicast address");
	says(&PairSetup::outside_addresses, "2001:db8::1", "needs an IPv4 address");
}

TEST_CASE("each uplink gets its own floating address, and VRRP runs on no other inside network")
{
	const std::string yaml = "version: 1\ndataplane:\n  ports: [{interface: eth1, side: inside}, "
				 "{interface: eth0, side: outside}, {interface: guest, side: inside}, "
				 "{interface: lte, side: outside, snat: 192.0.2.100}]\n";
	Facts ports = pair_ports();
	ports.insert(ports.end(),
		     {working_port("guest", 4, "10.0.1.251"), working_port("lte", 5, "192.0.2.1")});
	PairSetup options = first;
	options.inside_addresses.emplace_back("10.0.1.1");
	options.outside_addresses = {"192.0.2.100", "203.0.113.100"};
	const std::string file = generate(options, yaml, ports);
	for (const char *line : {"10.0.1.1/32 dev guest", "192.0.2.100/32 dev lte",
				 "203.0.113.100/32 dev eth0", "interface lte"})
		CHECK_MESSAGE(file.contains(line), file);
	CHECK(!file.contains("interface guest"));
	options.outside_addresses = {"192.0.2.101"};
	CHECK(generate(options, yaml, ports).ends_with("set `snat: 192.0.2.101` on the port lte"));
}

TEST_CASE("a floating address does not hide a lost address, and a lost route counts too")
{
	const Config config = parse_config(with_pair_section(two_ports, first), {}, sections).value();
	Facts ports = pair_ports();
	FakeRoutes routes;
	CHECK(link_faults_of(config, ports).weight == 0);
	CHECK(probed_faults_of(config, ports, routes, {}).causes ==
	      std::vector<std::string>{"no route through eth0"});
	routes.defaults[3] = ports[1].gateway;
	CHECK(probed_faults_of(config, ports, routes, {{"storage", false, "full"}}).weight == 0);
	CHECK(probed_faults_of(config, ports, routes, {{"next_hop", false, "silent"}}).weight ==
	      Rank::cannot_serve);
	ports[0].former_addresses =
		std::exchange(ports[0].addresses, {{*parse_address("10.0.0.1"), 32, true}});
	CHECK(link_faults_of(config, ports).weight > Rank::cannot_serve);
}

TEST_CASE("only the virtual addresses of keepalived float")
{
	CHECK(virtual_addresses_in(generate(first)).size() == 3); // with the marker
	CHECK(virtual_addresses_in("virtual_ipaddress {\n# 10.0.0.1\n10.0.0.2/24 dev a ! "
				   "10.0.0.3\n}\nunicast_src_ip 10.0.0.4") ==
	      std::vector{*parse_address("10.0.0.2")});
}

TEST_CASE("the wait ends with the state, without progress, or at its limit")
{
	const auto waited = [](Duration state_after, Duration progress_until) {
		TakeoverWait wait;
		Duration time{};
		for (wait.start({}, 30s); wait.is_waiting();) {
			time += 1s;
			wait.update(Instant(time), time >= state_after, std::min(time, progress_until) / 1s);
		}
		return time / 1s;
	};
	CHECK(waited(3s, 0s) == 3);
	CHECK(waited(1h, 0s) == 30);
	CHECK(waited(1h, 20s) == 50);
	CHECK(waited(1h, 1h) == 120);
}

TEST_CASE("unicast VRRP has one instance, which reaches a peer behind a router")
{
	PairSetup options = first;
	options.is_unicast = true;
	options.peer = "10.0.2.252";
	Facts ports = pair_ports();
	ports[0].addresses.push_back({*parse_address("10.0.0.77"), 24, true});
	const std::string file = generate(options, two_ports, ports);
	for (const char *line : {"unicast_src_ip 10.0.0.251\n", "unicast_peer {\n        10.0.2.252\n",
				 "10.0.0.1/32 dev eth1", "203.0.113.100/32 dev eth0"})
		CHECK_MESSAGE(file.contains(line), file);
	CHECK(!file.contains("interface eth0"));
	const Config config = parse_config(with_pair_section(two_ports, options), {}, sections).value();
	CHECK(config.dataplane.host_services.size() == 3); // The uplink admits no VRRP.
	CHECK(peer_setup_command(config, ports).contains("--peer 10.0.0.251 --unicast"));

	options.peer = "10.0.0.252";
	CHECK(generate(options, two_ports, ports).contains("unicast_src_ip 10.0.0.251\n"));
	options.inside_addresses = {"10.0.9.1"};
	CHECK(generate(options, two_ports, ports) == "10.0.9.1 is in no network of an inside port");
	ports[0].addresses = {{*parse_address("10.0.0.251"), 32, true}};
	CHECK(generate(options, two_ports, ports).contains("10.0.9.1/32 dev eth1"));
}

TEST_CASE("a routed advertisement counts only if it comes from the unicast peer")
{
	const std::string packet("\x45\0\0\x20\0\0\0\0\xfe\x70\0\0\x0a\0\x02\x0c\x0a\0\0\x0b"
				 "\x31\x4d\xe4\x01\0\x14\0\0\x7f\x4d\0\x02",
				 32);
	CHECK(is_master_advertisement(packet, 77, *parse_address("10.0.2.12")));
	CHECK_FALSE(is_master_advertisement(packet, 77, *parse_address("10.0.2.13")));
	CHECK_FALSE(is_master_advertisement(packet, 77));
}

TEST_CASE("with an elastic address nothing floats, also after config explain")
{
	const std::string yaml = two_ports + "  snat: 203.0.113.7\n" + with_elastic_address;
	const std::string written = with_pair_section(yaml, without_addresses);
	for (const std::string &each : {written, explain_config(written, {}, sections).value()}) {
		const Config config = parse_config(each, {}, sections).value();
		CHECK(config.of<PairConfig>().is_unicast);
		CHECK(all_floating_addresses(config).empty());
		CHECK(permanent_external_addresses(config.dataplane) == config.dataplane.snat_addresses);
		CHECK(common_settings(config).at("dataplane.snat") == "the node's own address");
	}
	CHECK(virtual_addresses_in(generate(without_addresses, yaml)) ==
	      std::vector{active_marker, master_marker});
	CHECK(parse_config(yaml, {}, sections).value().warnings.at(0).ends_with("this node is in no pair"));
}

TEST_CASE("a route takeover that cannot work is refused with the reason")
{
	const auto says = [](const PairSetup &options, const std::string &more, const char *error) {
		const std::string said = generate(options, two_ports + more);
		CHECK_MESSAGE(said.contains(error), said);
	};
	const auto tables = [](const char *list) {
		return text("cloud: {aws: {route_tables: [", list, "]}}\n");
	};
	says(first, tables("rtb-0g"), "'rtb-0g' is not the id of a route table");
	says(first, tables("rtb-1, rtb-1 0.0.0.0/0"), "is listed twice");
	says(first, tables("rtb-1 10.0.0.1/8"), "has host bits set");
	says(without_addresses, tables("rtb-1"), "or set cloud.aws.elastic_address");
	says(first, with_elastic_address, "outside_addresses excludes");
	says(without_addresses, "  snat: none\n" + with_elastic_address, "exactly one external address");
	says(first, "cloud: {aws: {elastic_address: 203.0.113.5}}\n", "is not an allocation id");
	says(first, "cloud: {aws: {elastic_address: eipalloc-1}}\n", "needs cloud.aws.route_tables");
	says(first, "cloud: {takeover_command: /a, aws: {route_tables: rtb-1}}\n",
	     "takeover_command excludes");
	says(without_addresses, "cloud: {takeover_command: /a}\n", "unicast_peer");
	PairSetup with_ipv6 = first;
	with_ipv6.inside_addresses.emplace_back("fe80::1");
	says(with_ipv6, tables("rtb-1"), "AWS cannot move an IPv6 address");
}

TEST_CASE("only the flows with the peer's own address take that of this node")
{
	const auto wire = [](const char *address) { return wire_address(*parse_address(address)); };
	v1::FlowBatch batch;
	batch.add_ended()->set_external(wire("10.0.0.11"));
	for (const std::string &external : {wire("10.0.0.11"), wire("10.0.0.99"), std::string()})
		batch.add_flows()->set_external(external);
	std::string encoded = batch.SerializeAsString();
	replace_external_address(encoded, "", wire("10.0.2.12"));
	replace_external_address(encoded, wire("10.0.0.11"), wire("10.0.2.12"));
	REQUIRE(batch.ParseFromString(encoded));
	CHECK(batch.ended(0).external() == wire("10.0.2.12"));
	CHECK(batch.flows(0).external() == wire("10.0.2.12"));
	CHECK(batch.flows(1).external() == wire("10.0.0.99"));
	CHECK(batch.flows(2).external().empty());
}
