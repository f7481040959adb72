// Tests how policy changes and restarts affect connections that are open.
#include "proxy/verdicts/test_gate.h"

#include <filesystem>

namespace neuwerk::dataplane::test {

namespace {

const std::string deny_good = tls_rule("no", "deny", "sni: [good.test]");
const std::string allow_host = "{id: host, action: allow, match: {hosts: [good.test]}}";

// Returns the reports of the change.
Texts change(Gate &gate, const Texts &rules)
{
	gate.reports.clear();
	gate.apply(rules);
	gate.wait_ms(500);
	return gate.reports;
}

} // namespace

TEST_CASE("a new deny resets the connections with that name, also after a restart of the poller")
{
	const std::string long_name = std::string(60, 'a') + '.' + std::string(60, 'b') + ".test";
	for (const bool restarts : {false, true}) {
		Gate gate({deny_bad, allow_any});
		Peers good(gate, 40000), other(gate, 40001), lengthy(gate, 40002), ssh(gate, 40003);
		good.shake_hands("good.test");
		other.shake_hands("other.test");
		lengthy.shake_hands(long_name);
		ssh.connect().client_says("SSH-2.0").server_says("SSH-2.0");
		if (restarts)
			gate.start_poller();
		CHECK(change(gate, {deny_good, allow_any}) == Texts{"denied no policy good.test"});
		CHECK(good.are_reset());
		CHECK(!good.runs_in_xdp());
		CHECK((other.runs_in_xdp() && lengthy.runs_in_xdp() && ssh.runs_in_xdp()));
		CHECK(change(gate, {tls_rule("no", "deny", "sni: '^a+'"), allow_any}) ==
		      Texts{"denied no policy " + long_name});
	}
}

TEST_CASE("a certificate is kept for later rules, and its expiry ends no connection")
{
	const ServerIdentity identity("good.test");
	Gate gate({allow_good});
	Peers peers(gate);
	peers.shake_hands("good.test", identity.flight());
	gate.start_poller();
	gate.link.unix_s += 10 * 86'400;
	CHECK(change(gate, {tls_rule("cert", "allow", "server_san: [good.test], " + identity.anchors)})
		      .empty());
	CHECK(peers.runs_in_xdp());
	CHECK(change(gate, {tls_rule("cert", "allow", "server_san: [new.test], " + identity.anchors)}) ==
	      Texts{"denied - policy good.test"});
	gate.wait_ms(4000);
	CHECK(std::distance(std::filesystem::directory_iterator(gate.directory.path()), {}) == 1);
}

TEST_CASE("a probe decides on a hidden certificate, and a policy change needs no second one")
{
	const ServerIdentity identity("good.test");
	const auto rule_for = [&](const std::string &name) {
		return tls_rule(
			"cert", "allow",
			text("server_san: [", name, "], tls13_uninspectable: probe, ", identity.anchors));
	};
	Gate gate({rule_for("good.test")});
	Peers peers(gate, 40000), failed(gate, 40001);
	CHECK(peers.shake_hands("good.test").client_says("finished").at_server() ==
	      client_hello("good.test"));
	failed.shake_hands("good.test");
	REQUIRE(gate.probes.size() == 2);
	gate.probes[0](*inspection::ServerCertificate::read(std::vector{identity.der}));
	gate.probes[1](nullptr);
	gate.run_poller();
	CHECK(gate.reports == Texts{"started cert", "denied cert probe_failed good.test"});
	gate.start_poller();
	CHECK(change(gate, {deny_bad, rule_for("good.test")}).empty());
	CHECK(peers.runs_in_xdp());
	CHECK(change(gate, {rule_for("new.test")}) == Texts{"denied - policy good.test"});
	CHECK(gate.probes.size() == 2);
}

TEST_CASE("an expired grant ends no connection, but a removed rule does")
{
	const std::string granted = tls_rule("good", "allow", "sni: [good.test]", "hosts: [good.test], ");
	Gate gate({granted});
	gate.grant();
	Peers peers(gate);
	peers.shake_hands("good.test");
	gate.grant(false);
	for (const Texts &rules :
	     {Texts{granted, "{id: udp, action: allow, match: {proto: udp}}"}, Texts{allow_host}}) {
		CHECK(change(gate, rules).empty());
		CHECK(peers.runs_in_xdp());
	}
	SUBCASE("with the proxy") {}
	SUBCASE("without the proxy")
	{
		gate.link.stop();
	}
	CHECK(change(gate, {"{id: host, action: allow, match: {hosts: [new.test]}}"}) ==
	      Texts{"denied - policy good.test"});
	CHECK(peers.are_reset());
}

TEST_CASE("a policy without TLS rules needs no proxy for the connections that were inspected")
{
	Gate gate({allow_good});
	Peers peers(gate);
	peers.shake_hands("good.test");
	gate.link.stop();
	CHECK(change(gate, {allow_any}).empty());
	gate.wait_ms(40'000);
	CHECK(peers.runs_in_xdp());
	SUBCASE("a deny by name")
	{
		CHECK(change(gate, {"{id: no, action: deny, match: {hosts: [good.test]}}", allow_any}) ==
		      Texts{"denied no policy good.test"});
	}
	SUBCASE("a deny that XDP applies first")
	{
		gate.apply({"{id: no, action: deny, match: {proto: tcp}}"});
		CHECK(!peers.runs_in_xdp());
	}
	CHECK(peers.are_reset());
}

TEST_CASE("a short outage of the proxy delays a change, and a long one ends the connections that need it")
{
	Gate gate({deny_bad, allow_any});
	Peers good(gate, 40000), other(gate, 40001);
	good.shake_hands("good.test");
	other.shake_hands("other.test");
	gate.link.stop();
	gate.wait_ms(60'000);
	CHECK(change(gate, {deny_good, allow_any}).empty());
	gate.wait_ms(20'000);
	CHECK((good.runs_in_xdp() && other.runs_in_xdp()));
	gate.start_proxy();
	gate.wait_ms(500);
	CHECK(gate.reports == Texts{"denied no policy good.test"});
	SUBCASE("gone")
	{
		gate.link.stop();
	}
	SUBCASE("stuck")
	{
		gate.link.is_stuck = true;
	}
	CHECK(change(gate, {deny_bad, allow_any}).empty());
	gate.wait_ms(31'000);
	CHECK(gate.reports == Texts{"denied - no_proxy other.test"});
}

TEST_CASE("a connection that began before the TLS rules is reset only if they could matter")
{
	Gate gate({allow_any});
	Peers peers(gate);
	peers.shake_hands("good.test");
	CHECK(change(gate, {allow_good, allow_any}).empty());
	CHECK(peers.runs_in_xdp());
	CHECK(change(gate, {deny_bad, allow_any}) == Texts{"denied bad not_inspected "});
	CHECK(peers.are_reset());
}

TEST_CASE("what the check of the server name has seen counts for new TLS rules")
{
	Gate gate({allow_host});
	gate.grant();
	Peers named(gate, 40000), ssh(gate, 40001), silent(gate, 40002);
	named.shake_hands("good.test");
	ssh.connect().client_says("SSH-2.0");
	silent.connect();
	CHECK(change(gate, {deny_bad, allow_any}).empty());
	CHECK((named.runs_in_xdp() && ssh.runs_in_xdp()));
	CHECK(silent.client_says(client_hello("bad.test")).at_server().empty());
	CHECK(gate.reports == Texts{"denied bad policy bad.test"});
	CHECK(change(gate, {deny_good, allow_any}) == Texts{"denied no policy good.test"});
}

TEST_CASE("a connection that now needs interception is reset, and its neighbours continue")
{
	Gate gate({deny_bad, allow_any});
	Peers good(gate, 40000), other(gate, 40001);
	good.shake_hands("good.test");
	other.shake_hands("other.test");
	CHECK(change(gate, {tls_rule("api", "allow",
				     "mode: intercept, http: {request: {host: {exact: [good.test]}}}"),
			    allow_any}) == Texts{"denied api not_inspected good.test"});
	CHECK(good.are_reset());
	CHECK(other.runs_in_xdp());
}

TEST_CASE("flow_ended names the rule that decided last, and only follows a flow_started")
{
	Gate gate({allow_good});
	Peers good(gate, 40000), bad(gate, 40001);
	good.shake_hands("good.test");
	bad.connect().client_says(client_hello("bad.test"));
	change(gate, {deny_bad, allow_any});
	good.send(good.segment(true, good.client_sent, "", NW_SEEN_RST));
	gate.wait_ms(260'000);
	CHECK(gate.ended == Texts{"any"});
	CHECK(gate.world.live_lines() == 0);
}

TEST_CASE("a change during the handshake is applied when the handshake ends")
{
	Gate gate({deny_bad, allow_any});
	Peers peers(gate);
	peers.connect().client_says(client_hello("good.test"));
	change(gate, {deny_good, allow_any});
	peers.server_says(record(server_hello_message(true)));
	gate.wait_ms(500);
	CHECK(gate.reports == Texts{"denied no policy good.test"});
}

TEST_CASE("a handshake that a restart of the poller interrupts is reset")
{
	Gate gate({deny_bad, allow_any});
	Peers peers(gate);
	const std::string hello = client_hello("bad.test");
	peers.connect().client_says(hello.substr(0, 100));
	gate.start_poller();
	CHECK(peers.client_says(hello.substr(100)).at_server().empty());
	CHECK(gate.reports == Texts{"denied - not_inspected "});
	CHECK(peers.are_reset());
}

} // namespace neuwerk::dataplane::test
