// Tests the Host check of plain HTTP, and the reset of connections without a flow.
#include "proxy/verdicts/test_gate.h"

#include <random>
#include <sstream>

namespace neuwerk::dataplane::test {

namespace {

const std::string deny_host = "{id: bad, action: deny, match: {hosts: [bad.test]}}";
const std::string ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", upgrade = "Upgrade: websocket\r\n";

std::string request(std::string_view host, std::string_view headers = "")
{
	return text("POST / HTTP/1.1\r\nHost: ", host, "\r\n", headers, "\r\n");
}

Peers connect_http(Gate &gate, std::uint16_t port = 40000, bool is_ipv6 = false)
{
	Peers peers(gate, port, is_ipv6);
	peers.tuple.destination_port_be = NW_BE16(80);
	return peers.connect();
}

struct Web {
	Gate gate{{deny_host, allow_any}};
	Peers peers = connect_http(gate);

	[[nodiscard]] bool is_denied()
	{
		return !peers.client_says(request("bad.test")).at_server().contains("bad.test") &&
		       peers.are_reset();
	}
};

const Texts methods_without_body{"GET", "HEAD", "DELETE", "OPTIONS", "TRACE"},
	methods_with_body{"POST", "PUT", "PATCH", "PROPFIND"};

std::string with_body(const std::string &method, const std::string &body, bool is_chunked = false)
{
	std::ostringstream framed;
	if (is_chunked)
		framed << "Transfer-Encoding: chunked\r\n\r\n"
		       << std::hex << body.size() << "\r\n"
		       << body << "\r\n1\r\nx\r\n0\r\n\r\n";
	else
		framed << "Content-Length: " << body.size() << "\r\n\r\n" << body;
	return text(method, " / HTTP/1.1\r\nHost: fit.test\r\n", framed.str());
}

// The bodies mention the denied host. None has "bad.test" before a CR, which marks a denied request.
std::string random_requests(std::mt19937 &random)
{
	const auto pick = [&](const Texts &texts) { return texts[random() % texts.size()]; };
	const Texts mentions{"db:\n  host: bad.test\n", "Host: bad.test\n\n",
			     R"({"url": "http://bad.test/"})", "You can get http://bad.test/a there.\n",
			     R"({"log":"GET /a HTTP/1.1 referred by https://bad.test/ took 3 ms"})"};
	std::string stream;
	for (auto count = 1 + random() % 4; count > 0; count--) {
		const std::string method = pick(random() % 2 ? methods_with_body : methods_without_body);
		const std::string mention = pick(mentions), upload = pick(methods_with_body);
		const bool is_chunked = random() % 2;
		stream += pick({request("fit.test"), request("fit.test", upgrade),
				with_body(method, mention, is_chunked),
				with_body(method, mention + pick(mentions), is_chunked),
				with_body(upload, "GET / HTTP/1.1\nHost: bad.test\n\n", is_chunked)});
	}
	return stream;
}

// Makes one request a denied one, or hides a denied request in a body that a server may ignore.
std::string with_denied_request(std::string stream, std::mt19937 &random)
{
	const std::string &method = methods_without_body[random() % methods_without_body.size()];
	switch (random() % 5) {
	case 0:
		return stream.replace(stream.find("fit."), 3, "bad");
	case 1:
		return stream.replace(stream.rfind("fit."), 3, "bad");
	case 2:
		return stream + with_body(method, request("bad.test"), random() % 2);
	case 3:
		return stream + with_body(method, "GET / HTTP/1.1\r\nHost: bad.test") + "\r\n" + stream;
	default:
		return stream + with_body(method, "GET /a") + with_body("PUT", request("bad.test"));
	}
}

// Sends overlapping parts of both streams in any order, and then all of the first one.
void send_mixed(const Peers &peers, const Texts &streams, std::mt19937 &random)
{
	const auto send = [&](const std::string &stream, std::size_t at, std::size_t bytes) {
		peers.send(peers.segment(true, static_cast<std::int64_t>(at), stream.substr(at, bytes)));
	};
	for (auto count = random() % 20; count > 0; count--) {
		const std::string &stream = streams[random() % streams.size()];
		const std::size_t at = random() % stream.size();
		send(stream, at, 1 + random() % 60);
	}
	for (const std::string &stream : streams)
		for (std::size_t at = 0, bytes = 0; at < stream.size(); at += bytes)
			send(stream, at, bytes = 1 + random() % 40);
}

} // namespace

TEST_CASE("no segmentation or retransmission delivers a denied Host, or damages an allowed stream")
{
	Gate gate({deny_host, allow_any});
	for (std::uint16_t seed = 1; seed <= 600; seed++) {
		CAPTURE(seed);
		std::mt19937 random(seed);
		const std::string allowed = random_requests(random);
		const std::string denied = with_denied_request(allowed, random);
		gate.wait_ms(200);
		gate.delivered.clear();
		Peers peers = connect_http(gate, 40000, seed % 2 == 0);
		peers.client_first += seed; // The port is reused for another connection.
		send_mixed(peers.connect(),
			   seed % 3 == 0   ? Texts{allowed}
			   : seed % 3 == 1 ? Texts{denied}
					   : Texts{allowed, denied},
			   random);
		const std::string received = peers.at_server();
		for (const Segment &each :
		     peers.arrived(outside_port)) // Any copy of a byte may be the one that counts.
			REQUIRE((each.payload.empty() ||
				 received.substr(each.sequence() - peers.client_first, each.payload.size()) ==
					 each.payload));
		REQUIRE(!received.substr(0, received.find('?')).contains("bad.test\r"));
		REQUIRE((seed % 3 != 0 || received == allowed));
	}
}

TEST_CASE_FIXTURE(Web, "responses and acknowledgements stay in XDP, and each request is checked")
{
	gate.link.stop();
	peers.client_says(request("good.test"));
	const int punted = gate.punted_count;
	CHECK(peers.server_says(ok).client_says("").at_client() == ok);
	CHECK(gate.punted_count == punted);
	CHECK(is_denied());
	CHECK(gate.reports == Texts{"started any", "denied bad policy bad.test"});
}

TEST_CASE_FIXTURE(Web, "an upgrade or CONNECT ends the check only when the server accepts it")
{
	const std::string tunnel = "CONNECT good.test:443 HTTP/1.1\r\n\r\n",
			  accepted = "HTTP/1.1 101 Go\r\n\r\n";
	const std::tuple<std::string, std::string, bool> exchanges[] = {
		{request("good.test", upgrade), "HTTP/1.1 100 Continue\r\n\r\n" + accepted, true},
		{tunnel, "HTTP/1.0 200 OK\n\n", true},
		{tunnel, "HTTP/1.1 407 Log in\r\n\r\n", false},
		{tunnel, ok, false},
		{request("good.test", upgrade), ok + accepted, false},
		{request("good.test", upgrade), "", false},
		{request("good.test"), accepted, false},
		{request("good.test") + tunnel, "HTTP/1.1 200 OK\r\n\r\n", false}};
	for (const auto &[asked, answer, ends] : exchanges) {
		peers.client_first += 1000;
		peers.connect().client_says(asked).server_says(answer).client_says("\x81\x85 frame\n");
		CHECK(std::ssize(peers.at_server()) == peers.client_sent);
		CHECK((ends ? peers.runs_in_xdp() : is_denied()));
	}
}

TEST_CASE_FIXTURE(Web, "another protocol ends the check once the server has its first bytes")
{
	peers.client_says("SSH-2.0-client\r\n");
	peers.send(peers.segment(true, 0, "GET / HTTP/1.1\r\n"));
	CHECK(peers.at_server() == "SSH-2.0-client\r\n");
	CHECK(peers.server_says("").runs_in_xdp());
	peers.send(peers.segment(false, -1, "", NW_SEEN_SYN | NW_SEEN_ACK));
	CHECK(is_denied());
}

TEST_CASE_FIXTURE(Web, "a SYN, a FIN or an urgent pointer gets no Host past the check")
{
	SUBCASE("payload in the SYN")
	{
		CHECK(peers.connect(request("bad.test")).at_server().empty());
	}
	SUBCASE("a FIN that cuts an allowed name short")
	{
		peers.client_says(request("bad.test.good.test"))
			.send(peers.segment(true, 31, "", NW_SEEN_FIN | NW_SEEN_ACK));
		CHECK(!gate.delivered.back().has(NW_SEEN_FIN));
	}
	SUBCASE("a FIN in place of the line break")
	{
		peers.client_says(request("bad.test").substr(0, 31))
			.send(peers.segment(true, 31, "", NW_SEEN_FIN | NW_SEEN_ACK));
		CHECK(peers.are_reset());
	}
	SUBCASE("an urgent pointer")
	{
		peers.send(peers.segment(true, 0, "", Segment::urgent_flag | NW_SEEN_ACK));
		CHECK(peers.are_reset());
	}
}

TEST_CASE_FIXTURE(Web, "a new poller lets a response finish and resets the connection at its next request")
{
	peers.client_says(request("good.test"));
	gate.start_poller();
	CHECK(peers.server_says(ok).client_says("").at_client() == ok);
	CHECK(is_denied());
	CHECK(gate.reports.back() == "denied bad not_inspected ");
}

TEST_CASE_FIXTURE(Web, "audit mode reports a Host once and ends no connection")
{
	gate.apply({"{id: bad, action: deny, mode: audit, match: {hosts: [bad.test]}}", allow_any});
	peers.client_says(request("bad.test")).client_says(request("bad.test"));
	CHECK(gate.reports == Texts{"started any", "audited bad policy bad.test"});
	gate.start_poller();
	CHECK(peers.client_says(request("bad.test")).runs_in_xdp());
}

TEST_CASE_FIXTURE(Web, "audit mode reports a request in a body, and no host that is only text")
{
	gate.apply({"{id: bad, action: deny, mode: audit, match: {hosts: [bad.test]}}", allow_any});
	peers.client_says(with_body("GET", "host: bad.test"))
		.client_says(with_body("PUT", request("bad.test")));
	CHECK(gate.reports == Texts{"started any"});
	peers.client_says(with_body("GET", request("bad.test")));
	CHECK(gate.reports == Texts{"started any", "audited bad policy bad.test"});
}

TEST_CASE_FIXTURE(Web, "a new policy ends a download only if it denies its Host")
{
	const std::string deny_good = "{id: late, action: deny, match: {hosts: [good.test]}}";
	const std::pair<Texts, bool> changes[] = {{{deny_good, allow_any}, true},
						  {{allow_any}, false},
						  {{deny_bad, deny_good, allow_any}, true},
						  {{deny_bad, deny_host, allow_any}, false}};
	for (const auto &[rules, ends] : changes) {
		gate.apply({deny_host, allow_any});
		peers.client_first += 1000;
		peers.connect().client_says(request("good.test")).server_says(ok);
		gate.apply(rules);
		gate.wait_ms(500);
		CHECK(peers.are_reset() == ends);
		CHECK((ends || peers.client_says(request("good.test")).at_server() ==
				       request("good.test") + request("good.test")));
	}
	CHECK(is_denied());
}

TEST_CASE("a client's segment without a flow is reset, whatever the policy says, and a denied SYN is not")
{
	for (const std::string &rule : {allow_any, deny_host, allow_good}) {
		Gate gate({rule});
		Peers peers(gate);
		peers.reply = {peers.tuple.destination, peers.tuple.source};
		peers.send(peers.segment(true, 0, "", NW_SEEN_RST | NW_SEEN_ACK));
		peers.server_says("from outside");
		if (rule == deny_host)
			peers.send(peers.segment(true, -1, "", NW_SEEN_SYN));
		CHECK(gate.delivered.empty());
		CHECK(peers.client_says("select 1").is_reset(true));
		CHECK(gate.delivered.size() == 1);
	}
}

} // namespace neuwerk::dataplane::test
