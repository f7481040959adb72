// Tests the parsing of the packet that an ICMP error quotes.
#include "path/quote.h"
#include "path/test_frame.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <vector>

namespace {

using Bytes = std::vector<std::uint8_t>;

constexpr std::uint8_t port_mac[6] = {0x02, 0, 0, 0, 0x01, 0x02};
const Bytes ports = {0x75, 0x30, 0x01, 0xbb}; // 30000 to 443

Bytes operator+(Bytes left, const Bytes &right)
{
	left.insert(left.end(), right.begin(), right.end());
	return left;
}

// From 203.0.113.1 to 198.51.100.10, cut off behind the header.
Bytes quoted(std::uint8_t protocol, std::uint8_t version_and_words = 0x45)
{
	return {version_and_words,
		0,
		5,
		0xdc,
		0,
		0,
		0,
		0,
		64,
		protocol,
		0,
		0,
		203,
		0,
		113,
		1,
		198,
		51,
		100,
		10};
}

// Returns the reply tuple, if any, for an error of `type` that quotes `quote` and is sent to 203.0.113.1.
std::optional<nw_tuple> answer(std::uint8_t type, const Bytes &quote)
{
	const auto total = static_cast<std::uint8_t>(28 + quote.size());
	Bytes frame = Bytes{0x02, 0, 0, 0, 1, 2, 0x02, 0, 0, 0, 1, 1, 8, 0} +
		      Bytes{0x45, 0, 0, total, 0, 0, 0, 0, 64, 1, 0, 0, 192, 0, 2, 1, 203, 0, 113, 1} +
		      Bytes{type, 4, 0, 0, 0, 0, 5, 0xdc} + quote;
	fill_ip_checksum(frame);
	nw_packet packet{};
	REQUIRE(nw_parse({frame.data(), frame.data() + frame.size()}, port_mac, 0, &packet) == NW_UNDECIDED);
	nw_tuple tuple = packet.tuple;
	return nw_quoted_answer(&packet, &tuple) ? std::optional(tuple) : std::nullopt;
}

} // namespace

TEST_CASE("an ICMP error yields the reply tuple of the quoted packet")
{
	for (const std::uint8_t type : {3, 11, 12}) {
		const auto tuple = answer(type, quoted(NW_PROTOCOL_TCP) + ports);
		REQUIRE(tuple);
		CHECK(tuple->protocol == NW_PROTOCOL_TCP);
		CHECK(tuple->source.word_be[3] == NW_BE32(0xc633640a));
		CHECK(tuple->destination.word_be[3] == NW_BE32(0xcb007101));
		CHECK(tuple->source_port_be == NW_BE16(443));
		CHECK(tuple->destination_port_be == NW_BE16(30000));
	}
	const auto with_options = answer(3, quoted(NW_PROTOCOL_UDP, 0x46) + Bytes{1, 1, 1, 1} + ports);
	REQUIRE(with_options);
	CHECK(with_options->source_port_be == NW_BE16(443));
}

TEST_CASE("a non-error, a short quote or a quote of another sender yields no tuple")
{
	const Bytes quote = quoted(NW_PROTOCOL_TCP) + ports;
	CHECK_FALSE(answer(5, quote)); // a redirect
	CHECK_FALSE(answer(8, quote));
	for (std::size_t bytes = 0; bytes < quote.size(); bytes++)
		CHECK_FALSE(
			answer(3, Bytes(quote.begin(), quote.begin() + static_cast<std::ptrdiff_t>(bytes))));
	CHECK_FALSE(answer(3, quoted(NW_PROTOCOL_TCP, 0x46) + ports)); // an option that is not there
	CHECK_FALSE(answer(3, quoted(NW_PROTOCOL_TCP, 0x44) + ports));
	CHECK_FALSE(answer(3, quoted(NW_PROTOCOL_TCP, 0x65) + ports));
	Bytes foreign = quote;
	foreign[15] = 2;
	CHECK_FALSE(answer(3, foreign));
}

TEST_CASE("an error about a ping puts the identifier on the correct side of the tuple")
{
	const Bytes request = {8, 0, 0x12, 0x34, 0, 77}, reply = {0, 0, 0x12, 0x34, 0, 78};
	const auto about_request = answer(11, quoted(NW_PROTOCOL_ICMP) + request);
	REQUIRE(about_request);
	CHECK(about_request->source_port_be == 0);
	CHECK(about_request->destination_port_be == NW_BE16(77));
	const auto about_reply = answer(3, quoted(NW_PROTOCOL_ICMP) + reply);
	REQUIRE(about_reply);
	CHECK(about_reply->source_port_be == NW_BE16(78));
	CHECK(about_reply->destination_port_be == 0);
	CHECK_FALSE(answer(11, quoted(NW_PROTOCOL_ICMP) + Bytes{8, 0, 0x12, 0x34, 0}));
}

TEST_CASE("only a quoted first fragment has ports")
{
	constexpr std::size_t flags_at = 6, offset_at = 7;
	Bytes quote = quoted(NW_PROTOCOL_UDP) + ports;
	quote[flags_at] = NW_FRAGMENT_MORE >> 8;
	CHECK(answer(NW_ICMP_TIME_EXCEEDED, quote));
	quote[offset_at] = 1;
	CHECK_FALSE(answer(NW_ICMP_TIME_EXCEEDED, quote));
}
