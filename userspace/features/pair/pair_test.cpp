// Tests the configuration of a pair, its generated files, and the wait before a takeover.
#include "features/pair/pair.h"

#include "controller/config/proxy_ports.h"
#include "features/pair/keepalived_config.h"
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
const std::array sections{&Pair::config_section};

// Returns keepalived.conf, or the error.
std::string generate(const PairSetup &options)
{
	const Facts ports{{.interface = "eth1", .addresses = {{*parse_address("10.0.0.251"), 24, true}}},
			  {.interface = "eth0", .addresses = {{*parse_address("203.0.113.1"), 24, true}}}};
	const auto file = parse_config(with_pair_section(two_ports, options), {}, sections)
				  .and_then([&](const Config &config) {
					  return keepalived_config(config, ports, {Address(), 8080});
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
		CHECK_MESSAGE(generate(options).find(error) != std::string::npos, generate(options));
	};
	says(&PairSetup::node, "", "node is missing");
	says(&PairSetup::peer, "10.0.0.251", "the peer is the other node");
	says(&PairSetup::peer, "10.0.0.1", "is used twice");
	says(&PairSetup::peer, "10.0.1.252", "in no network of an inside port");
	says(&PairSetup::peer, "10.0.0.252\n  router_id: 5", "pair.peer: ");
	says(&PairSetup::inside_addresses, "10.0.0.251", "give the port another one first");
	says(&PairSetup::outside_addresses, "224.0.0.18", "not a valid unicast address");
	says(&PairSetup::outside_addresses, "2001:db8::1", "needs an IPv4 address");
}

TEST_CASE("only the virtual addresses of keepalived float")
{
	CHECK(virtual_addresses_in(generate(first)).size() == 2);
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
