// Tests the section `balancer`, the stored drain, and which flows a drain waits for.
#include "controller/policy/fake_test_parts.h"
#include "features/balancer/balancer_config.h"
#include "features/balancer/drain.h"
#include "features/balancer/loopback_addresses.h"
#include "features/balancer/open_flows.h"
#include "features/dns/dns_config.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

const ConfigSection balancer_section{balancer_keys};
const ConfigSection *const balancer_sections[] = {&balancer_section};

std::string yaml_with(const std::string &keys)
{
	return "version: 1\ndataplane: {ports: [{interface: a, side: both}], snat: 10.0.0.9}\nbalancer: {" +
	       keys + "}\n";
}

v1::Flow flow_of(const char *protocol, const char *state, std::uint32_t idle_s)
{
	v1::Flow flow;
	flow.set_protocol(protocol);
	flow.set_state(state);
	flow.set_idle_seconds(idle_s);
	return flow;
}

} // namespace

TEST_CASE("the probe port is one host service for its sources, also after config explain")
{
	const std::string yaml =
		yaml_with("probe_port: 8008, probe_sources: [192.0.2.0/24], addresses: 10.0.0.100");
	for (const std::string &written : {yaml, explain_config(yaml, {}, balancer_sections).value()}) {
		const Config config = parse_config(written, {}, balancer_sections).value();
		REQUIRE(config.dataplane.host_services.size() == 1);
		CHECK(format_host_service(config.dataplane.host_services[0]) ==
		      "{proto: tcp, port: 8008, sources: [192.0.2.0/24]}");
		CHECK(config.of<DnsConfig>().virtual_addresses == std::vector{ipv4(0x0a000064)});
	}
	CHECK(parse_config(yaml_with(""), {}, balancer_sections).value().dataplane.host_services.empty());
}

TEST_CASE("a section that would open too much or could not work is refused")
{
	const std::pair<const char *, const char *> cases[] = {
		{"probe_port: 8008", "needs probe_sources"},
		{"probe_port: 8008, probe_sources: []", "needs probe_sources"},
		{"probe_sources: [192.0.2.0/24]", "needs probe_port"},
		{"probe_port: 8080, probe_sources: [192.0.2.0/24]", "the metrics listener uses port 8080"},
		{"probe_port: 8443, probe_sources: [192.0.2.0/24]", "the API uses port 8443"},
		{"probe_port: 8008, probe_sources: ['2001:db8::/32']", "needs dataplane.ipv6"},
		{"addresses: ['2001:db8::1']", "needs dataplane.ipv6"},
		{"addresses: [224.0.0.1]", "not a routable unicast address"},
		{"addresses: [10.0.0.100, 10.0.0.100]", "listed twice"},
		{"addresses: [10.0.0.9]", "is a NAT address"},
		{"drain_on_stop_secs: 5", "at least drain_delay_secs"},
	};
	for (const auto &[keys, error] : cases) {
		const auto config = parse_config(yaml_with(keys), {}, balancer_sections);
		const std::string said = config ? std::string(keys) + " is accepted" : config.error().what;
		CHECK_MESSAGE(said.contains(error), said);
	}
}

TEST_CASE("the balancer's address is neither an address nor the gateway of a data port")
{
	const Facts ports{
		{"eth0", 2, 1500, true, true, {{ipv4(0x0a000005), 24, true}}, true, {}, ipv4(0x0a000001)}};
	CHECK(check_balancer_address(ipv4(0x0a000064), ports).has_value());
	CHECK(check_balancer_address(ipv4(0x0a000005), ports)
		      .error()
		      .what.ends_with("is an address of eth0"));
	CHECK(check_balancer_address(ipv4(0x0a000001), ports)
		      .error()
		      .what.ends_with("is the gateway of eth0"));
}

TEST_CASE("only the operator's drain survives a restart, and a full disk changes nothing")
{
	FakeFiles files;
	ManualClock clock;
	const auto after_restart = [&] {
		DrainState next(files, clock, "/state");
		next.restore();
		return next.reasons().any();
	};
	DrainState state(files, clock, "/state");
	files.disk_is_full = true;
	CHECK(state.set_by_operator(true).error().kind == ErrorKind::resource_exhausted);
	CHECK_FALSE(state.reasons().any());
	state.set_by_stop();
	state.set_by_control_plane(true);
	CHECK_FALSE(after_restart());

	files.disk_is_full = false;
	REQUIRE(state.set_by_operator(true).has_value());
	CHECK(files.content == std::map<std::string, std::string>{{"/state/drained", ""}});
	CHECK(after_restart());
	files.disk_is_full = true;
	REQUIRE(state.set_by_operator(false).has_value());
	CHECK_FALSE(after_restart());
}

TEST_CASE("a further reason does not restart the delay, but a drain after an undo does")
{
	FakeFiles files;
	ManualClock clock;
	DrainState state(files, clock, "/state");
	clock.advance(1h);
	REQUIRE(state.set_by_operator(true).has_value());
	clock.advance(10s);
	REQUIRE(state.set_by_operator(true).has_value());
	state.set_by_control_plane(false);
	CHECK(state.elapsed() == 10s);
	REQUIRE(state.set_by_operator(false).has_value());
	REQUIRE(state.set_by_operator(true).has_value());
	clock.advance(2s);
	state.set_by_stop();
	CHECK(state.elapsed() == 2s);
}

TEST_CASE("a drain is finished only after the delay, and with a known count of 0")
{
	const DrainReasons drained{.by_operator = true};
	CHECK(DrainProgress{drained, 0, 0}.is_finished());
	CHECK_FALSE(DrainProgress{drained, 1, 0}.is_finished());
	CHECK_FALSE(DrainProgress{drained, 0, 1}.is_finished());
	CHECK_FALSE(DrainProgress{drained, 0, std::nullopt}.is_finished());
	CHECK_FALSE(DrainProgress{{}, 0, 0}.is_finished());
}

TEST_CASE("closed connections and quiet datagram flows do not count as open")
{
	FakePoller poller;
	poller.flows = {flow_of("tcp", "closing", 0), flow_of("udp", "established", 30),
			flow_of("icmp", "new", 31)};
	CHECK(count_open_flows(poller, 0, 0).value() == 0);
	CHECK(count_open_flows(poller, 2, 0).value() == 2); // The proxy has not answered.

	poller.flows = {flow_of("tcp", "established", 3600), flow_of("tcp", "half_closed", 0),
			flow_of("tcp", "proxied", 60), flow_of("udp", "new", 29)};
	CHECK(count_open_flows(poller, 1, 0).value() == 4);
	CHECK(count_open_flows(poller, 1, 60).value() == 2);

	poller.flows.assign(open_flow_limit_count + 1, flow_of("tcp", "established", 0));
	CHECK(count_open_flows(poller, 5, 0).value() == open_flow_limit_count);
	poller.answers = false;
	CHECK_FALSE(count_open_flows(poller, 0, 0).has_value());
}

} // namespace neuwerk::daemon
