// Checks that the server name is found however the hello is split, and that a hidden name does not count as
// absent.
#include "base/tls/tls.h"

#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

namespace neuwerk::tls::test {

using Kind = ParsedHello::Kind;

namespace {

ParsedHello read_whole(const std::string &bytes)
{
	Hello hello;
	hello.add(0, bytes);
	return hello.read_records();
}

} // namespace

TEST_CASE("a hello is incomplete until its last byte, in either order of its halves")
{
	const std::string bytes = record(handshake(name_extension("API.Example.com.")));
	for (std::size_t cut = 1; cut < bytes.size(); cut += cut < 12 ? 1 : 97)
		for (const bool is_reversed : {false, true}) {
			Hello hello;
			is_reversed ? hello.add(cut, bytes.substr(cut)) : hello.add(0, bytes.substr(0, cut));
			REQUIRE(hello.read_records().kind == Kind::incomplete);
			hello.add(0, bytes);
			REQUIRE(hello.read_records().name == "api.example.com");
		}
}

TEST_CASE("a hello in records of one byte has the same name")
{
	std::string bytes;
	for (const char byte : handshake(name_extension("a.example")))
		bytes += record({byte});
	CHECK(read_whole(bytes + record("early data", 23)).name == "a.example");
}

TEST_CASE("other protocols, and a hello without the extension, have no name")
{
	for (const std::string &bytes :
	     {std::string("GET / HTTP/1.1"), std::string("\x16\x09x"), record(handshake(""))})
		CHECK(read_whole(bytes).kind == Kind::nameless);
}

TEST_CASE("a database message whose length looks like a record header has no name")
{
	for (const char low_byte : {'\x14', '\x15', '\x16', '\x17', '\x18'}) {
		std::string mongodb = low_byte + unhex("030000"
						       "07000000"
						       "00000000"
						       "dd070000");
		mongodb.resize(0x300 + static_cast<std::size_t>(low_byte), 'x');
		CHECK(read_whole(mongodb).kind == Kind::nameless);
	}
}

TEST_CASE("a port after the server name is ignored")
{
	CHECK(read_whole(record(handshake(name_extension("a.example:443")))).name == "a.example");
}

TEST_CASE("a hello that a server might parse differently is unreadable")
{
	const std::string good = name_extension("a.example"), whole = handshake(good);
	for (const std::string &bytes :
	     {record(handshake(good + name_extension("b.example"))),
	      record(handshake(name_extension(text("a.example", '\0', ".b")))),
	      record("\1", 20) + record(whole),
	      record(whole.substr(0, 9)) + record("\1\1", 21) + record(whole.substr(9)),
	      record(handshake(good + "\1")), record("\2" + whole.substr(1)),
	      record("\1\1\1\1" + std::string(20'000, 'x'))})
		CHECK(read_whole(bytes).kind == Kind::unreadable);
	Hello twice;
	twice.add(0, record(whole).substr(0, 100));
	twice.add(50, "other bytes");
	CHECK(twice.read_records().kind == Kind::unreadable);
}

TEST_CASE("Initial packets of both versions of QUIC open, also two in a datagram with their frames mixed")
{
	const std::string whole = handshake(name_extension("quic.example"));
	const std::string ack = unhex("020500010102030100");
	for (const bool is_version_2 : {false, true}) {
		const std::string bytes =
			initial(ack + crypto_frame(700, whole.substr(700)), is_version_2) +
			initial(crypto_frame(9, whole.substr(9, 691)) + crypto_frame(0, whole.substr(0, 9)),
				is_version_2);
		Hello hello;
		for (std::string_view datagram = bytes; const auto packet = take_quic_packet(datagram);) {
			CHECK(hello.read_handshake().kind == Kind::incomplete);
			CHECK(packet->is_initial);
			CHECK_FALSE(open_initial(*packet, "another id"));
			CHECK(add_crypto_frames(open_initial(*packet, packet->connection_id).value_or("\x08"),
						hello));
		}
		CHECK(hello.read_handshake().name == "quic.example");
		CHECK_FALSE(add_crypto_frames("\x08", hello));
	}
}

} // namespace neuwerk::tls::test
