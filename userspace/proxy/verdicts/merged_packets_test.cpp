// Tests that a merged TCP packet has the same effect whether the tracker takes it whole or in segments.
#include "proxy/verdicts/test_gate.h"

#include <random>
#include <sstream>

namespace neuwerk::dataplane::test {

namespace {

const Texts name_rules{"{id: bad, action: deny, match: {hosts: [bad.test]}}", allow_any};

struct Merged {
	std::int64_t offset;
	std::string payload;
	std::uint16_t segment_bytes;
};

// One connection, whose merged packets reach the tracker as in the poller.
struct Upload {
	Upload(const Texts &rules, std::uint16_t port, bool is_ipv6, bool may_stay_whole)
	    : gate(rules), peers(gate, 40000, is_ipv6), tries_whole(may_stay_whole)
	{
		peers.tuple.destination_port_be = NW_BE16(port);
		peers.connect();
	}

	void send(const Merged &merged)
	{
		Segment packet = peers.segment(true, merged.offset, merged.payload);
		packet.ttl = ttl;
		if (!tries_whole || !send_whole(packet.frame(), merged.segment_bytes))
			for (std::size_t at = 0; at < merged.payload.size(); at += merged.segment_bytes)
				peers.send(packet.slice(at, merged.segment_bytes));
		gate.run_poller();
	}

	bool send_whole(std::vector<std::uint8_t> frame, std::uint16_t segment_bytes)
	{
		const std::size_t tcp =
			NW_ETHERNET_BYTES +
			(nw_is_ipv6_address(&peers.tuple.source) ? NW_IPV6_BYTES : NW_IPV4_MIN_BYTES);
		frame[tcp + offsetof(nw_wire_tcp, checksum_be)] ^=
			1; // That of a merged packet is not complete.
		const std::vector<std::uint8_t> before = frame;
		const auto outcome = gate.world.tracker->handle_whole(frame, inside_port, segment_bytes,
								      gate.world.now_ns);
		if (!outcome) {
			REQUIRE(frame == before);
			return false;
		}
		whole_count++;
		if (outcome->verdict == NW_VERDICT_forwarded_by_poller) {
			REQUIRE(outcome->piece_bytes == 0);
			Seen seen = look(frame);
			const std::uint8_t no_mac[6] = {};
			if (!seen.packet.tcp)
				(void)nw_read_ipv6({frame.data(), frame.data() + frame.size()}, no_mac,
						   &seen.packet);
			gate.delivered.push_back(Segment::of(seen.packet, outcome->egress_port));
		}
		return true;
	}

	Gate gate;
	Peers peers;
	bool tries_whole;
	std::uint8_t ttl = 64;
	int whole_count = 0;
};

std::string head(std::string_view host, std::string_view framing = "")
{
	return text("POST / HTTP/1.1\r\nHost: ", host, "\r\n", framing, "\r\n");
}

// The bodies contain requests for another host, which must not be read.
std::string random_request(std::mt19937 &random)
{
	const auto body = [&] {
		std::string made = head("body.test");
		made.resize(1 + random() % (random() % 2 ? 300 : 30'000), 'x');
		return made;
	};
	if (random() % 2) {
		const std::string whole = body();
		return head("fit.test", text("Content-Length: ", whole.size(), "\r\n")) + whole;
	}
	std::ostringstream chunks;
	for (unsigned left = random() % 4; left > 0; left--) {
		const std::string chunk = body();
		chunks << std::hex << chunk.size() << "\r\n" << chunk << "\r\n";
	}
	return head("fit.test", "Transfer-Encoding: chunked\r\n") + chunks.str() + "0\r\n\r\n";
}

// Cuts the stream into packets. Some change places, and some are repeated with a denied host.
std::vector<Merged> random_packets(const std::string &stream, std::mt19937 &random)
{
	std::vector<Merged> packets;
	for (std::size_t at = 0; at < stream.size(); at += packets.back().payload.size()) {
		const auto segment_bytes =
			static_cast<std::uint16_t>(random() % 2 ? 1400 : 500 + random() % 900);
		packets.push_back({static_cast<std::int64_t>(at), stream.substr(at, 1 + random() % 20'000),
				   segment_bytes});
	}
	for (std::size_t i = 2; i < packets.size(); i++)
		if (random() % 4 == 0)
			std::swap(packets[i - 1], packets[i]);
	Merged repeated = packets[random() % packets.size()];
	if (const std::size_t host = repeated.payload.find("fit.test"); host != std::string::npos)
		repeated.payload.replace(host, 3, "bad");
	packets.push_back(repeated);
	return packets;
}

} // namespace

TEST_CASE("random uploads give the same verdicts and bytes, whole and split")
{
	int whole_count = 0;
	for (unsigned seed = 0; seed < 150; seed++) {
		CAPTURE(seed);
		std::mt19937 random(seed);
		std::string stream = head("fit.test");
		for (unsigned left = 1 + random() % 4; left > 0; left--)
			stream += random_request(random);
		const bool is_denied = seed % 3 == 0;
		stream += head(is_denied ? "bad.test" : "last.test") + random_request(random);
		Upload whole(name_rules, 80, seed % 2, true), split(name_rules, 80, seed % 2, false);
		for (const Merged &packet : random_packets(stream, random))
			for (Upload *each : {&whole, &split})
				each->send(packet);
		whole_count += whole.whole_count;
		REQUIRE(whole.gate.take_reports() == split.gate.take_reports());
		REQUIRE(whole.peers.are_reset() == is_denied);
		REQUIRE(split.peers.are_reset() == is_denied);
		if (!is_denied) {
			REQUIRE(whole.peers.at_server() == stream);
			REQUIRE(split.peers.at_server() == stream);
		}
		// What has arrived in order ends before the denied host is complete.
		const std::string arrived = whole.peers.at_server();
		REQUIRE(!arrived.substr(0, arrived.find('?')).contains("bad.test\r"));
	}
	CHECK(whole_count > 300);
}

TEST_CASE("a merged ClientHello is evaluated whole, unless a TLS rule must hold it")
{
	for (const bool has_tls_rule : {false, true})
		for (const std::string name : {"good.test", "bad.test"}) {
			INFO(has_tls_rule, ' ', name);
			Upload upload(has_tls_rule ? Texts{deny_bad, allow_any} : name_rules, 443, false,
				      true);
			upload.send({0, client_hello(name), 20});
			CHECK(upload.whole_count == !has_tls_rule);
			CHECK(upload.peers.at_server() == (name == "good.test" ? client_hello(name) : ""));
		}
}

TEST_CASE("a merged packet is split if its segments need more than forwarding")
{
	const std::string first = head("fit.test", "Content-Length: 90000\r\n");
	Upload upload(name_rules, 80, false, true);
	upload.send({0, first, 20}); // The protocol is not known yet.
	const Merged body{std::ssize(first), std::string(5000, 'x'), 1460};
	upload.send({body.offset, body.payload, 1461}); // Its segments exceed the MTU.
	upload.send({0, first + body.payload, 1460});   // It repeats bytes that were read.
	upload.ttl = 1;
	upload.send(body);
	CHECK(upload.whole_count == 0);
	upload.ttl = 64;
	upload.send(body);
	CHECK(upload.whole_count == 1);
	upload.gate.apply(name_rules); // The flow must be evaluated again.
	upload.send(body);
	CHECK(upload.whole_count == 1);
}

} // namespace neuwerk::dataplane::test
