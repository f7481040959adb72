// Tests the reassembly of many concurrent hellos. Memory is bounded, and an eviction is recorded in its flow.
#include "dataplane/flows/hello_reassembly.h"

#include "dataplane/flows/test_world.h"
#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

namespace neuwerk::dataplane::test {

namespace {

using HelloKind = tls::ParsedHello::Kind;
namespace hellos = tls::test;

// "incomplete", "unreadable", "nameless", "later", or the name. Without a sequence number it is UDP.
std::string greet(Greetings &greetings, std::uint32_t line, const std::string &payload,
		  std::optional<std::uint32_t> sequence = {}, std::uint8_t flags = NW_SEEN_ACK)
{
	auto frame = bytes_of(
		{.protocol = sequence ? std::uint8_t{NW_PROTOCOL_TCP} : std::uint8_t{NW_PROTOCOL_UDP},
		 .tcp_flags = flags,
		 .payload_bytes = static_cast<std::uint16_t>(payload.size())});
	std::ranges::copy(payload, frame.end() - std::ssize(payload));
	const nw_packet packet = look(frame).packet;
	if (sequence)
		packet.tcp->sequence_be = NW_BE32(*sequence);
	const auto read = greetings.read(line, packet);
	constexpr const char *kinds[] = {"incomplete", "nameless", "", "unreadable"};
	return !read                            ? "later"
	       : read->kind == HelloKind::named ? read->name
						: kinds[static_cast<int>(read->kind)];
}

std::string whole_hello()
{
	return hellos::handshake(hellos::name_extension("a.example"));
}

} // namespace

TEST_CASE("segments are reassembled across a sequence number wrap, and each SYN restarts the reassembly")
{
	const std::string bytes = hellos::record(whole_hello());
	Greetings greetings;
	for (const std::uint32_t first : {0xffffff00U, 77U}) {
		CHECK(greet(greetings, 1, "", first - 1, NW_SEEN_SYN) == "incomplete");
		CHECK(greet(greetings, 1, "x", first - 1) == "incomplete"); // a keep-alive
		CHECK(greet(greetings, 1, "x", first + 20'000) == "later");
		CHECK(greet(greetings, 1, bytes.substr(1000), first + 1000) == "incomplete");
		CHECK(greet(greetings, 1, bytes.substr(0, 1000), first) == "a.example");
	}
	CHECK(greet(greetings, 2, bytes, 5) == "a.example"); // its SYN was before a restart
	CHECK(greet(greetings, 3, bytes, 5, NW_SEEN_SYN) == "a.example");
}

TEST_CASE("a flow whose partial hello was evicted is unreadable, not nameless")
{
	const std::string bytes = hellos::record(whole_hello());
	Greetings greetings;
	for (std::uint32_t line = 0; line <= Greetings::partial_limit_count; line++)
		REQUIRE(greet(greetings, line, bytes.substr(0, 1000), 0) == "incomplete");
	CHECK(greet(greetings, 0, bytes.substr(1000), 1000) == "unreadable");
	CHECK(greet(greetings, 1, bytes.substr(1000), 1000) == "a.example");
	greetings.forget(0);
	CHECK(greet(greetings, 0, "SSH-2.0", 0) == "nameless");
}

TEST_CASE("the rest of a QUIC hello may come under the server's connection id; a refused flow stays so")
{
	const std::string first = hellos::initial(hellos::crypto_frame(0, whole_hello().substr(0, 1000)));
	const std::string rest =
		hellos::initial(hellos::crypto_frame(1000, whole_hello().substr(1000)), false, "server's");
	Greetings greetings;
	CHECK(greet(greetings, 1, "no QUIC") == "incomplete");
	CHECK(greet(greetings, 1, first) == "incomplete");
	CHECK(greet(greetings, 1, rest) == "a.example");
	CHECK(greet(greetings, 1, first) == "incomplete");
	greetings.refuse(1);
	CHECK(greet(greetings, 1, rest) == "unreadable");
}

} // namespace neuwerk::dataplane::test
