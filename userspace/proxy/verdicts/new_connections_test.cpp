// Tests what reaches the server and the client while a handshake is inspected.
#include "proxy/verdicts/test_gate.h"

namespace neuwerk::dataplane::test {

namespace {

const std::string good_hello = client_hello("good.test"), bad_hello = client_hello("bad.test");
const std::string tls13_flight = record(server_hello_message(true));

// Cuts a frame into IP fragments with 512 bytes each.
std::vector<std::vector<std::uint8_t>> fragments_of(const Segment &segment)
{
	const std::vector<std::uint8_t> whole = segment.frame();
	const bool is_ipv6 = nw_is_ipv6_address(&segment.tuple.source);
	const std::size_t header_bytes = is_ipv6 ? 54 : 34;
	std::vector<std::vector<std::uint8_t>> fragments;
	for (std::size_t offset = 0; header_bytes + offset < whole.size(); offset += 512) {
		const std::size_t bytes = std::min<std::size_t>(512, whole.size() - header_bytes - offset);
		const bool has_more = header_bytes + offset + bytes < whole.size();
		std::string frame(reinterpret_cast<const char *>(whole.data()), header_bytes);
		if (is_ipv6) {
			frame.replace(18, 3, number(8 + bytes, 2) + number(44, 1));
			frame += number(0x0600, 2) + number(offset | has_more, 2) + number(77, 4);
		} else {
			frame.replace(16, 6,
				      number(20 + bytes, 2) + number(77, 2) +
					      number(offset / 8 | has_more << 13, 2));
			frame.replace(24, 2, number(0, 2));
			frame.replace(
				24, 2,
				number(checksum_of(reinterpret_cast<const std::uint8_t *>(&frame[14]), 20),
				       2));
		}
		frame.append(reinterpret_cast<const char *>(&whole[header_bytes + offset]), bytes);
		fragments.emplace_back(frame.begin(), frame.end());
	}
	return fragments;
}

} // namespace

TEST_CASE(
	"an allowed name passes and then runs in XDP, and a denied one is reset without a byte at the server")
{
	for (const bool is_ipv6 : {false, true}) {
		Gate gate({allow_good});
		Peers good(gate, 40000, is_ipv6), bad(gate, 40001, is_ipv6);
		CHECK(good.shake_hands("good.test").at_server() == good_hello);
		CHECK(good.runs_in_xdp());
		CHECK(bad.connect().client_says(bad_hello).are_reset());
		CHECK(bad.client_says("more").at_server().empty());
		CHECK(gate.take_reports() == Texts{"started good", "denied - policy bad.test"});
		gate.wait_ms(4000);
		CHECK(gate.world.tracker->status().active_flows == 1);
	}
}

TEST_CASE("a hello may come in any order of segments, and across records")
{
	for (const std::string name : {"good.test", "bad.test"}) {
		const std::string message = handshake(name_extension(name));
		const std::string hello = record(message.substr(0, 2)) +
					  record(message.substr(2, message.size() - 6)) +
					  record(message.substr(message.size() - 4));
		std::vector<std::int64_t> offsets{0, 500, 1000};
		do {
			Gate gate({deny_bad, allow_any});
			Peers peers(gate);
			peers.connect();
			for (const std::int64_t offset : offsets) {
				CHECK(peers.at_server().empty());
				peers.send(peers.segment(true, offset, hello.substr(offset, 600)));
			}
			CHECK(peers.at_server() == (name == "good.test" ? hello : ""));
			CHECK(peers.are_reset() == (name == "bad.test"));
		} while (std::ranges::next_permutation(offsets).found);
	}
}

TEST_CASE("a hello in a SYN or in IP fragments is held like any other")
{
	for (const bool is_ipv6 : {false, true})
		for (const std::string &hello : {good_hello, bad_hello}) {
			Gate gate({allow_good});
			Peers peers(gate, 40000, is_ipv6);
			CHECK(peers.connect(hello).at_server().empty());
			for (const auto &fragment : fragments_of(peers.segment(true, 0, hello))) {
				CHECK(peers.at_server().empty());
				gate.receive(fragment, inside_port);
			}
			CHECK(peers.at_server() == (hello == good_hello ? hello : ""));
			CHECK(gate.reports.size() == 1);
		}
}

TEST_CASE("what cannot be read matches a deny by name")
{
	Gate gate({deny_bad, allow_any});
	Peers peers(gate);
	peers.connect();
	std::string expected = "denied bad unreadable_handshake ";
	SUBCASE("overlaps that differ")
	{
		peers.send(peers.segment(true, 1000, good_hello.substr(1000)));
		peers.send(peers.segment(true, 0, bad_hello));
	}
	SUBCASE("application data first")
	{
		peers.client_says(record("secret", 23));
	}
	SUBCASE("a hello of 65 KiB")
	{
		peers.client_says(record("\1" + number(65 << 10, 3) + std::string(16000, 'x')));
	}
	SUBCASE("urgent data")
	{
		peers.send(peers.segment(true, 0, good_hello.substr(0, 100),
					 NW_SEEN_ACK | Segment::urgent_flag));
	}
	SUBCASE("a hello that is never completed")
	{
		peers.client_says(good_hello.substr(0, 100));
		gate.wait_ms(9000);
		CHECK(gate.reports.empty());
		gate.wait_ms(2000);
		expected = "denied bad timeout ";
	}
	CHECK(gate.reports == Texts{expected});
	CHECK(peers.at_server().empty());
	CHECK(peers.are_reset());
}

TEST_CASE("a decoy that the server does not accept cannot clear the way for another hello")
{
	for (const std::string &decoy : {good_hello, std::string("GET / HTTP/1.1\r\n")}) {
		Gate gate({deny_bad, allow_any});
		Peers peers(gate);
		peers.connect();
		std::vector<std::uint8_t> corrupt = peers.segment(true, 0, decoy).frame();
		corrupt.back() ^= 1;
		gate.receive(corrupt, inside_port);
		CHECK(gate.link.question_count == 0);
		peers.send(peers.segment(true, -20, decoy));
		CHECK(gate.link.question_count == 0);
		peers.send(peers.segment(true, 0, decoy)); // Its TTL could end before the server.
		peers.send(peers.segment(true, 0, bad_hello));
		CHECK(peers.at_server() == decoy);
		CHECK(gate.reports.back().starts_with("denied bad unreadable_handshake"));
	}
}

TEST_CASE("the second hello after a HelloRetryRequest is read, even if it was sent with the first")
{
	for (const std::string &second : {good_hello, bad_hello})
		for (const bool is_early : {false, true}) {
			Gate gate({deny_bad, allow_any});
			Peers peers(gate);
			const std::string skipped = record("\1", 20);
			peers.connect().client_says(good_hello + (is_early ? skipped + second : ""));
			CHECK(peers.at_server() == good_hello);
			peers.server_says(retry_request()).client_says(is_early ? "" : skipped + second);
			if (second == good_hello) {
				CHECK(peers.server_says(tls13_flight).runs_in_xdp());
				continue;
			}
			CHECK(peers.at_server().size() <= good_hello.size() + skipped.size());
			CHECK(gate.reports.back() == "denied bad unreadable_handshake bad.test");
		}
}

TEST_CASE("other protocols are evaluated as such, also if the server speaks first")
{
	for (const bool is_allowed : {false, true}) {
		Gate gate(is_allowed ? Texts{deny_bad, allow_any} : Texts{allow_good});
		Peers http(gate, 40000), ssh(gate, 40001);
		http.connect();
		gate.wait_ms(60'000); // A silent connection has no deadline.
		CHECK(http.client_says("GET / HTTP/1.1\r\n").at_server().empty() == !is_allowed);
		CHECK(ssh.connect().server_says("SSH-2.0-a\r\n").at_client().empty() == !is_allowed);
		const std::string report = is_allowed ? "started any" : "denied - policy ";
		CHECK(gate.reports == Texts{report, report});
		CHECK(http.server_says("").runs_in_xdp() == is_allowed);
		CHECK(ssh.client_says("SSH-2.0-b\r\n").server_says("").runs_in_xdp() == is_allowed);
	}
}

TEST_CASE("a banner does not end the inspection, and a download does")
{
	Gate gate({deny_bad, allow_any});
	Peers tricky(gate, 40000), download(gate, 40001);
	CHECK(tricky.connect().server_says("x").client_says(bad_hello).at_server().empty());
	CHECK(tricky.are_reset());
	CHECK(download.connect().server_says(std::string(17 << 10, 'x')).runs_in_xdp());
}

TEST_CASE("a certificate rule releases the hello, and holds what follows until it has the certificate")
{
	const ServerIdentity identity("good.test"), untrusted("good.test");
	const auto outcome = [&](const std::string &tls, const std::string &flight) {
		Gate gate({tls_rule("cert", "allow", tls + ", " + identity.anchors)});
		Peers peers(gate);
		CHECK(peers.connect().client_says(good_hello + "early").at_server() == good_hello);
		const bool passes = peers.server_says(flight).runs_in_xdp();
		CHECK(passes == (peers.at_server() != good_hello));
		REQUIRE(gate.reports.size() == 1);
		return gate.reports[0];
	};
	CHECK(outcome("server_san: [good.test]", identity.flight()) == "started cert");
	CHECK(outcome("server_san: [other.test]", identity.flight()) == "denied - policy good.test");
	CHECK(outcome("server_san: [good.test]", untrusted.flight()) ==
	      "denied cert bad_certificate good.test");
	CHECK(outcome("server_san: [good.test]", "HTTP/1.1 400") == "denied cert bad_certificate good.test");
	CHECK(outcome("server_san: [good.test]", tls13_flight) == "denied cert certificate_hidden good.test");
	CHECK(outcome("server_san: [other.test], tls13_uninspectable: allow", tls13_flight) ==
	      "started cert");
}

TEST_CASE("a rule in audit mode is reported, and the connection passes")
{
	Gate gate({"{id: watch, action: deny, mode: audit, match: {tls: {sni: [bad.test]}}}", allow_any});
	CHECK(Peers(gate).shake_hands("bad.test").runs_in_xdp());
	REQUIRE(gate.reports.size() == 2);
	CHECK(gate.reports[1] == "audited watch policy bad.test");
}

TEST_CASE("without an answer from the proxy, a connection is reset")
{
	Gate gate({allow_good});
	Peers peers(gate);
	gate.link.is_stuck = true;
	peers.connect().client_says(good_hello);
	SUBCASE("the proxy restarts in time")
	{
		gate.link.stop();
		gate.wait_ms(1000);
		gate.link.is_stuck = false;
		gate.start_proxy();
		gate.wait_ms(100);
		CHECK(peers.server_says(tls13_flight).runs_in_xdp());
		return;
	}
	SUBCASE("the proxy is gone")
	{
		gate.link.stop();
		gate.wait_ms(2500);
	}
	SUBCASE("the proxy is stuck")
	{
		gate.wait_ms(21'000);
	}
	CHECK(gate.reports == Texts{"denied - no_proxy good.test"});
	CHECK(peers.at_server().empty());
	CHECK(peers.are_reset());
}

TEST_CASE("a connection that reuses a port is inspected again, and a duplicate SYN-ACK changes nothing")
{
	Gate gate({allow_good});
	Peers peers(gate);
	peers.connect();
	const Segment syn_ack = peers.segment(false, -1, "", NW_SEEN_SYN | NW_SEEN_ACK);
	peers.client_says(good_hello).server_says(tls13_flight).send(syn_ack);
	CHECK(peers.runs_in_xdp());
	CHECK(peers.connect(bad_hello).client_says(bad_hello).at_server().empty());
	CHECK(peers.are_reset());
	CHECK(peers.shake_hands("good.test").runs_in_xdp());
}

TEST_CASE("one client cannot take all memory, and one flow holds a bounded number of segments")
{
	Gate gate({allow_good});
	gate.world.lines.assign(8192, {});
	gate.world.config->flow_line_mask = 8191;
	gate.memory.lines = gate.world.lines;
	gate.start_poller();
	Peers dribbler(gate, 39999);
	dribbler.connect();
	for (std::size_t i = 1; i <= Handshake::held_limit_count; i++)
		dribbler.send(dribbler.segment(true, static_cast<std::int64_t>(i), good_hello.substr(i, 1)));
	CHECK(dribbler.client_says(good_hello).at_server().empty());

	constexpr std::uint16_t end_port = 40010 + Handshakes::memory_limit_bytes / 2 / 65000;
	for (std::uint16_t port = 40000; port < end_port; port++) {
		Peers greedy(gate, port);
		greedy.connect().send(greedy.segment(true, 65'000, "x"));
	}
	CHECK(Peers(gate, 50000).connect().client_says(good_hello).at_server().empty());
	Peers other(gate, 50001);
	other.tuple.source = nw_mapped_ipv4(NW_BE32(client + 1));
	CHECK(other.shake_hands("good.test").runs_in_xdp());
	gate.wait_ms(11'000);
	CHECK(Peers(gate, 50002).shake_hands("good.test").runs_in_xdp());
}

TEST_CASE("a grant that appears between the SYN and the hello leads to its TLS rule")
{
	const ServerIdentity identity("other.test");
	Gate gate({tls_rule("pinned", "allow", "server_san: [good.test], " + identity.anchors,
			    "hosts: [good.test], "),
		   "{id: blocked, action: deny, match: {hosts: [bad.test]}}", allow_any});
	Peers peers(gate);
	peers.connect();
	CHECK(gate.take_reports() == Texts{"started any"});
	gate.grant();
	CHECK(!peers.client_says(good_hello).server_says(tls13_flight).runs_in_xdp());
	CHECK(gate.reports == Texts{"denied pinned certificate_hidden good.test"});
}

TEST_CASE("without steering, the poller resets each segment that only the proxy may read")
{
	for (const bool is_ipv6 : {false, true}) {
		Gate gate({tls_rule("api", "allow", "mode: intercept, http: {request: {methods: [GET]}}")});
		const Peers peers(gate, 40000, is_ipv6);
		for (const unsigned flags : {NW_SEEN_SYN, NW_SEEN_ACK}) {
			std::vector<std::uint8_t> frame = peers.segment(true, -1, "", flags).frame();
			gate.handle(frame, inside_port, nullptr);
		}
		gate.run_poller();
		REQUIRE(gate.delivered.size() == 2);
		REQUIRE(peers.arrived(inside_port).size() == 2);
		CHECK(gate.delivered[1].has(NW_SEEN_RST));
		CHECK(gate.delivered[0].has(NW_SEEN_RST | NW_SEEN_ACK));
		CHECK(gate.delivered[0].acknowledgement() == peers.client_first);
		CHECK(gate.world.live_lines() == 0);
	}
}

} // namespace neuwerk::dataplane::test
