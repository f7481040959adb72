// Tests the reassembly of streams, and the readers of both sides of a handshake.
#include "base/tls/handshake.h"

#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

namespace neuwerk::tls::test {

TEST_CASE("a stream keeps the first copy of each byte, and notices a different one")
{
	Stream stream;
	CHECK(stream.add(6, "gh"));
	CHECK(stream.add(2, "cd"));
	CHECK(stream.prefix().empty());
	CHECK(stream.add(0, "abcdefghi"));
	CHECK(!stream.add(3, "def"));
	CHECK(!stream.is_contradicted());
	CHECK(stream.add(8, "Xj"));
	CHECK(stream.is_contradicted());
	CHECK(stream.prefix() == "abcdefghij");
	CHECK(!stream.add(Stream::limit_bytes, "z"));
}

TEST_CASE("a first hello ends with its record, and nothing may share that record")
{
	const std::string hello = client_hello("a.test"), message = handshake(name_extension("a.test"));
	const ClientHello read = read_first_hello(hello + "more");
	CHECK(read.parsed.name == "a.test");
	CHECK(read.end_bytes == hello.size());
	for (std::size_t size = 0; size < hello.size(); size++)
		REQUIRE(read_first_hello(hello.substr(0, size)).parsed.kind == ParsedHello::Kind::incomplete);
	CHECK(read_first_hello(record(message + message)).parsed.kind == ParsedHello::Kind::unreadable);
	CHECK(read_first_hello(record("\1" + number(65 << 10, 3))).parsed.kind ==
	      ParsedHello::Kind::unreadable);
	CHECK(read_first_hello("GET / HTTP/1.1").parsed.is_other_protocol);
	CHECK(!read_first_hello(record(handshake(""))).parsed.is_other_protocol);
}

TEST_CASE("ChangeCipherSpec and early data may precede a second hello")
{
	const std::string skipped = record("\1", 20) + record("early", 23);
	CHECK(read_second_hello(skipped + "\x17\3").end_bytes == skipped.size());
	CHECK(read_second_hello(skipped + client_hello("b.test")).parsed.name == "b.test");
	CHECK(read_second_hello("GET /").parsed.kind == ParsedHello::Kind::unreadable);
}

TEST_CASE("the server's flight shows a certificate only in a full TLS 1.2 handshake")
{
	using Flight = ServerFlight::Kind;
	const std::string hello = server_hello_message(false), messages = hello + certificate_message("der");
	const std::string flight =
		record("\1\x70", 21) + record(messages.substr(0, 50)) + record(messages.substr(50));
	CHECK(split_chain(read_server_flight(flight).chain) == std::vector<std::string>{"der"});
	for (std::size_t size = 0; size < flight.size(); size++)
		REQUIRE(read_server_flight(flight.substr(0, size)).kind == Flight::incomplete);
	CHECK(read_server_flight(record(server_hello_message(true))).kind == Flight::hidden);
	CHECK(read_server_flight(record(hello) + record("\1", 20)).kind == Flight::hidden);
	CHECK(read_server_flight(record(hello + "\4" + sized("ticket", 3))).kind == Flight::hidden);
	CHECK(read_server_flight(record(hello + "\x0c" + sized("key", 3))).kind == Flight::unreadable);
	CHECK(read_server_flight(record("\2\x28", 21)).kind == Flight::unreadable);
	CHECK(read_server_flight("HTTP/1.1 400").kind == Flight::unreadable);
	CHECK(read_server_flight(retry_request()).has_retry);
	CHECK(read_server_flight(retry_request() + record("\1", 20)).kind == Flight::incomplete);
	CHECK(read_server_flight(retry_request() + retry_request()).kind == Flight::unreadable);
}

} // namespace neuwerk::tls::test
