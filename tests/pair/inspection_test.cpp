// Tests that name checks and TLS rules continue on the other node, under that node's policy.
#include "dataplane/sharing/sharing.h"
#include "proxy/verdicts/test_gate.h"

namespace neuwerk::dataplane::test {

namespace {

const Texts denies_bad_host{"{id: bad, action: deny, match: {hosts: [bad.test]}}", allow_any};

// Returns the same two ends behind `standby`, which has received the table of their gate.
Peers fail_over(const Peers &before, Gate &standby)
{
	Gate &active = before.gate;
	FlowSharing from(*active.world.tracker, *active.inspector, 1, active.world.now_ns);
	FlowSharing to(*standby.world.tracker, *standby.inspector, 2, standby.world.now_ns);
	v1::NextBatchRequest request;
	for (v1::FlowBatch batch; !batch.is_complete(); standby.run_poller()) {
		standby.world.now_ns += second_ns / 50;
		batch.ParseFromString(from.next_batch(request, active.world.now_ns).batch());
		*request.mutable_receipt() = to.apply(batch, standby.world.now_ns);
	}
	standby.delivered = active.delivered;
	Peers after(standby);
	after.tuple = before.tuple;
	after.reply = before.reply;
	after.client_sent = before.client_sent;
	after.server_sent = before.server_sent;
	return after;
}

std::string get_from(std::string_view host)
{
	return text("GET / HTTP/1.1\r\nHost: ", host, "\r\n\r\n");
}

} // namespace

TEST_CASE("the receiver evaluates the server name by its own rules")
{
	for (const Texts &rules : {denies_bad_host, Texts{deny_bad, allow_any}})
		for (const std::string name : {"good.test", "bad.test"}) {
			INFO(rules[0], ' ', name);
			Gate active({tls_rule("both", "allow", "sni: [good.test, bad.test]")}),
				standby(rules);
			CHECK(fail_over(Peers(active).shake_hands(name), standby).runs_in_xdp() ==
			      (name == "good.test"));
		}
}

TEST_CASE("a ClientHello that follows the failover is checked")
{
	for (const Texts &rules : {denies_bad_host, Texts{deny_bad, allow_any}})
		for (const std::string name : {"good.test", "bad.test"}) {
			INFO(rules[0], ' ', name);
			Gate active(rules), standby(rules);
			Peers peers = fail_over(Peers(active).connect(), standby);
			CHECK(peers.client_says(client_hello(name)).at_server() ==
			      (name == "good.test" ? client_hello(name) : ""));
		}
}

TEST_CASE("a flow that returns to its first node keeps running while the proxy is asked")
{
	Gate first({allow_good}), second({allow_good});
	Peers moved = fail_over(Peers(first).shake_hands("good.test"), second);
	first.wait_ms(10'000);
	REQUIRE(moved.runs_in_xdp());
	first.link.is_stuck = true;
	CHECK(fail_over(moved, first).runs_in_xdp());
}

TEST_CASE("a flow without a grant at the receiver does not pass")
{
	for (const bool has_grant : {false, true}) {
		const Texts rules{"{id: good, action: allow, match: {hosts: [good.test]}}"};
		Gate active(rules), standby(rules);
		active.grant();
		standby.grant(has_grant);
		CHECK(fail_over(Peers(active).shake_hands("good.test"), standby).runs_in_xdp() == has_grant);
	}
}

TEST_CASE("no failover within a request delivers a denied Host")
{
	const std::string allowed = get_from("good.test"), denied = get_from("bad.test");
	for (std::size_t cut = 0; cut < denied.size() - 4; cut++) {
		CAPTURE(cut);
		Gate active(denies_bad_host), standby(denies_bad_host);
		Peers before(active);
		before.tuple.destination_port_be = NW_BE16(80);
		Peers peers =
			fail_over(before.connect().client_says(allowed + denied.substr(0, cut)), standby);
		if (cut == 0) // The empty segment answers the keep-alive probe.
			CHECK(peers.client_says(allowed).server_says("").at_server() == allowed + allowed);
		CHECK(!peers.client_says(denied.substr(cut)).server_says("").at_server().contains(denied));
		CHECK(peers.are_reset());
	}
}

} // namespace neuwerk::dataplane::test
