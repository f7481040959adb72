// Tests which clients a start would lock out, and when the check is repeated.
#include "controller/host/lockout.h"

#include "controller/policy/fake_test_parts.h"

#include <doctest/doctest.h>

#include <netinet/in.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

const std::string tcp_table =
	"  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n"
	"   0: 00000000:0016 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4711 1 0 "
	"100\n"
	"   1: 017100CB:0016 327100CB:C822 01 00000000:00000000 02:000A7D3C 00000000     0        0 4712 4 0 "
	"20\n"
	"   2: 017100CB:0016 337100CB:C822 06 00000000:00000000 02:000A7D3C 00000000     0        0 0 4 0 "
	"20\n";
const std::string tcp6_table =
	"  sl  local_address                         remote_address                        st\n"
	"   0: 00000000000000000000000000000000:0050 00000000000000000000000000000000:0000 0A "
	"00000000:00000000 "
	"00:00000000 00000000     0        0 4713 1 0 100\n"
	"   1: 0000000000000000FFFF0000017100CB:0050 0000000000000000FFFF0000327100CB:C823 01 "
	"00000000:00000000 "
	"00:00000000 00000000     0        0 4714 1 0 100\n"
	"   2: B80D0120000000000000000001000000:0050 B80D0120000000000000000002000000:C823 01 "
	"00000000:00000000 "
	"00:00000000 00000000     0        0 4715 1 0 100\n";

constexpr const char *outside = "203.0.113.1", *person = "203.0.113.50";

HostSocket listener(std::uint16_t port, const std::string &address = "0.0.0.0",
		    std::uint8_t protocol = IPPROTO_TCP)
{
	return {protocol, address, port, "", 1};
}

HostSocket session(std::uint16_t port, const std::string &address, const std::string &peer)
{
	return {IPPROTO_TCP, address, port, peer, 2};
}

// Two data ports, and a management port where `has_management`.
HostView host_with(std::vector<HostSocket> sockets, bool has_management)
{
	HostView host{.sockets = std::move(sockets),
		      .addresses = {{"in0", "10.0.0.1"}, {"out0", outside}, {"out0", "2001:db8::1"}}};
	if (has_management)
		host.addresses.push_back({"eth0", "192.0.2.2"});
	return host;
}

std::vector<std::uint16_t> lost_ports(const HostView &host, const std::string &management = "",
				      std::vector<std::string> services = {})
{
	std::vector<std::uint16_t> ports;
	for (const Loss &loss : losses_of(host, {{"in0", "out0"}, std::move(services)}, management))
		ports.push_back(loss.port);
	return ports;
}

using Ports = std::vector<std::uint16_t>;

std::string sshd(std::uint64_t)
{
	return "sshd";
}

} // namespace

TEST_CASE("the kernel's tables are read, IPv4 inside IPv6 as IPv4")
{
	CHECK(parse_sockets(IPPROTO_TCP, tcp_table) ==
	      std::vector<HostSocket>{{IPPROTO_TCP, "0.0.0.0", 22, "", 4711},
				      {IPPROTO_TCP, outside, 22, person, 4712}});
	CHECK(parse_sockets(IPPROTO_TCP, tcp6_table) ==
	      std::vector<HostSocket>{{IPPROTO_TCP, "::", 80, "", 4713},
				      {IPPROTO_TCP, outside, 80, person, 4714},
				      {IPPROTO_TCP, "2001:db8::1", 80, "2001:db8::2", 4715}});
	CHECK(parse_sockets(IPPROTO_TCP, "nonsense\n\n 0: 0:0 0:0\n").empty());
}

TEST_CASE("sshd on all addresses is not a loss if another interface reaches it")
{
	CHECK(lost_ports(host_with({listener(22)}, true)).empty());
	CHECK(lost_ports(host_with({listener(22, "192.0.2.2")}, true)).empty());
	CHECK(lost_ports(host_with({listener(22), session(22, "192.0.2.2", "192.0.2.9")}, true)).empty());
	CHECK(lost_ports(host_with({listener(22)}, false)) == Ports{22});
}

TEST_CASE("a session through a data port is a loss, even if other interfaces exist")
{
	const HostView host = host_with({listener(22), session(22, outside, person)}, true);
	CHECK(lost_ports(host) == Ports{22});
	CHECK(losses_of(host, {{"in0", "out0"}, {}}, "").front().peers == std::vector<std::string>{person});
	CHECK(lost_ports(host, "", {"tcp 22"}).empty());
	CHECK(lost_ports(host, "", {"udp 22"}) == Ports{22});
	CHECK(lost_ports(host_with({listener(22, outside)}, true)) == Ports{22});
}

TEST_CASE("outgoing connections and sockets that use no data port are not losses")
{
	CHECK(lost_ports(host_with({session(40000, outside, "198.51.100.10")}, false)).empty());
	CHECK(lost_ports(host_with({listener(631, "127.0.0.1"), listener(631, "::1")}, false)).empty());
}

TEST_CASE("a service that is in use over both families is a loss in each of them")
{
	const HostView host = host_with(
		{listener(22, "::"), session(22, outside, person), session(22, "2001:db8::1", "2001:db8::7")},
		true);
	const std::vector<Loss> losses = losses_of(host, {{"in0", "out0"}, {}}, "");
	REQUIRE(losses.size() == 2);
	for (const Loss &loss : losses)
		CHECK(loss.peers == std::vector<std::string>{loss.is_ipv6 ? "2001:db8::7" : person});
}

TEST_CASE("only UDP services count, not clients, DHCP or multicast")
{
	const auto udp = [](std::uint16_t port) { return listener(port, "0.0.0.0", IPPROTO_UDP); };
	CHECK(lost_ports(host_with({udp(68), udp(5353), udp(45000), udp(30000), udp(161)}, false)) ==
	      Ports{161});
}

TEST_CASE("systemd-resolved does not prevent a start")
{
	CHECK(lost_ports(host_with({listener(5355), listener(5355, "::", IPPROTO_UDP), listener(5353)},
				   false)) == Ports{5353});
}

TEST_CASE("a container bridge counts as management access only if it is configured as such")
{
	HostView host = host_with({listener(22)}, false);
	host.addresses.push_back({"docker0", "172.17.0.1"});
	CHECK(lost_ports(host) == Ports{22});
	CHECK(lost_ports(host, "docker0").empty());
	host.addresses.push_back({"wg0", "192.0.2.3"});
	CHECK(lost_ports(host).empty());
	CHECK(lost_ports(host, "eth9") == Ports{22});
}

TEST_CASE("the error suggests a configuration line with which the check passes")
{
	FakeFiles files;
	Config config = two_arm();
	config.dataplane.host_services = {{.protocol = IPPROTO_ICMP}};
	const HostView host = host_with({listener(22), session(22, outside, person)}, true);
	LockoutGuard guard(files, "/state", false);
	const auto refused = guard.ask(config, host, sshd);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what ==
	      "starting would cut off access to this host through its data ports: tcp 22 (sshd) with a "
	      "session from 203.0.113.50. To keep access, add this to the configuration under `dataplane:`: "
	      "`host_services: [{proto: icmp}, {proto: tcp, port: 22}]`. To start anyway, set "
	      "`allow_lockout: true`");
	config.dataplane.host_services.push_back({.protocol = IPPROTO_TCP, .port = 22});
	CHECK(guard.ask(config, host, sshd));
	config.dataplane.host_services.clear();
	config.dataplane.allow_lockout = true;
	CHECK(guard.ask(config, host, sshd));
}

TEST_CASE("a host service keeps a session over IPv6 only if IPv6 is on")
{
	FakeFiles files;
	Config config = two_arm();
	config.dataplane.host_services = {{.protocol = IPPROTO_TCP, .port = 22}};
	const HostView host =
		host_with({listener(22, "::"), session(22, "2001:db8::1", "2001:db8::7")}, true);
	const auto ask = [&] {
		return LockoutGuard(files, "/state", false).ask(config, host, [](std::uint64_t) {
			return "";
		});
	};
	const auto refused = ask();
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.contains("needs dataplane.ipv6"));
	config.dataplane.ipv6 = true;
	CHECK(ask());
}

TEST_CASE("accepted ports and services are not checked again, but new losses from a change are")
{
	FakeFiles files;
	Config config = two_arm();
	const HostView host = host_with({listener(22), listener(80)}, false);
	config.dataplane.host_services = {{.protocol = IPPROTO_TCP, .port = 22}};
	config.dataplane.allow_lockout = true;
	LockoutGuard(files, "/state", false).remember(config.dataplane);
	config.dataplane.allow_lockout = false;
	LockoutGuard guard(files, "/state", true); // the next start
	CHECK(guard.ask(config, host, sshd));

	config.dataplane.host_services.push_back({.protocol = IPPROTO_UDP, .port = 53});
	CHECK(guard.ask(config, host, sshd)); // port 80 was lost before
	config.dataplane.host_services.clear();
	const auto refused = guard.ask(config, host, sshd);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.contains("tcp 22"));
	CHECK(!refused.error().what.contains("tcp 80"));
}

TEST_CASE("a host that ran an earlier version skips the check, except after an uninstall")
{
	FakeFiles files;
	const HostView host = host_with({listener(22)}, false);
	CHECK_FALSE(LockoutGuard(files, "/state", false).ask(two_arm(), host, sshd));
	LockoutGuard guard(files, "/state", true);
	CHECK(guard.ask(two_arm(), host, sshd));
	files.disk_is_full = true;
	guard.remember(two_arm().dataplane);
	CHECK(guard.ask(two_arm(), host, sshd)); // the failure to record it does not prevent the start
	files.disk_is_full = false;
	guard.remember(two_arm().dataplane);
	guard.forget();
	CHECK_FALSE(guard.ask(two_arm(), host, sshd));
}

TEST_CASE(
	"a side or sources that exclude a session are refused, and the suggested entry admits only its peer")
{
	FakeFiles files;
	Config config = two_arm();
	HostView host = host_with({listener(22), session(22, outside, person)}, false);
	LockoutGuard guard(files, "/state", false);
	const auto ask_with = [&](nw_side side, const std::vector<Network> &sources) {
		config.dataplane.host_services = {
			{.protocol = IPPROTO_UDP, .port = 123, .is_remote = true},
			{.protocol = IPPROTO_TCP, .port = 22, .side = side, .sources = sources}};
		return guard.ask(config, host, sshd);
	};
	CHECK(ask_with(NW_SIDE_OUTSIDE, {parse_network("203.0.113.0/24").value()}));
	CHECK_FALSE(ask_with(NW_SIDE_BOTH, {parse_network("192.0.2.0/24").value()}));
	const auto refused = ask_with(NW_SIDE_INSIDE, {});
	REQUIRE_FALSE(refused);
	CHECK_MESSAGE(refused.error().what.contains(
			      "[{proto: udp, from_port: 123}, {proto: tcp, port: 22, side: inside}, "
			      "{proto: tcp, port: 22, sources: [203.0.113.50"),
		      refused.error().what);
	host.interface_towards = [](const std::string &) {
		return "in0";
	}; // it only uses the outside address
	CHECK(ask_with(NW_SIDE_INSIDE, {}));
}

TEST_CASE("a remembered restriction is not checked again, but a narrower one and a removal are")
{
	FakeFiles files;
	Config config = two_arm();
	HostView host = host_with({listener(22), session(22, outside, person)}, false);
	config.dataplane.host_services = {{.protocol = IPPROTO_TCP,
					   .port = 22,
					   .side = NW_SIDE_INSIDE,
					   .sources = {parse_network("10.0.0.0/24").value()}}};
	LockoutGuard guard(files, "/state", true);
	guard.remember(config.dataplane);
	CHECK(guard.ask(config, host, sshd));
	config.dataplane.host_services[0].sources = {parse_network("10.0.0.7").value()};
	CHECK(guard.ask(config, host, sshd)); // the session from outside was excluded before
	host.sockets.push_back(session(22, "10.0.0.1", "10.0.0.8"));
	CHECK_FALSE(guard.ask(config, host, sshd));
	host.sockets.pop_back();
	config.dataplane.host_services.clear();
	CHECK_FALSE(guard.ask(config, host, sshd));
}
