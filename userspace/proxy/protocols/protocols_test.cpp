// Tests the framing checks, the hosts of requests, the classification of first bytes, and the relay's watch.
#include "proxy/protocols/first_bytes.h"
#include "proxy/protocols/test_bridge.h"
#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

namespace neuwerk::proxy {

namespace {

using inspection::Protocol;
using inspection::Reason;
using test::World;

const std::string post = "POST / HTTP/1.1\r\nHost: a.test\r\n",
		  chunked = post + "Transfer-Encoding: chunked\r\n\r\n";

// Checks that the result is the same when the bytes come one by one.
World after_request(const std::string &bytes)
{
	World whole, single;
	whole.feed(*make_http1_bridge(whole, whole, false), client_side, bytes);
	single.feed(*make_http1_bridge(single, single, false), client_side, bytes, 1);
	CHECK(whole.reason == single.reason);
	CHECK(whole.to[server_side].bytes == single.to[server_side].bytes);
	return whole;
}

std::optional<Protocol> protocol_of(const std::string &bytes)
{
	FirstBytes whole, single;
	whole.add(bytes);
	for (const char &byte : bytes)
		single.add({&byte, 1});
	CHECK(whole.protocol() == single.protocol());
	return whole.protocol();
}

std::string hello_for(const std::string &name, const std::string &more_extensions = "")
{
	return tls::test::record(tls::test::handshake(tls::test::name_extension(name) + more_extensions));
}

} // namespace

TEST_CASE("no byte of a request with a doubtful length or host reaches the server")
{
	for (const std::string &head : {post + "Content-Length: 3\r\nContent-Length: 3\r\n",
					post + "Content-Length: 3, 3\r\n",
					post + "Content-Length: +3\r\n",
					post + "Content-Length:\r\n",
					post + "Content-Length : 3\r\n",
					post + "Content-Length: 18446744073709551619\r\n",
					post + "Transfer-Encoding: gzip\r\n",
					post + "Transfer-Encoding: chunked, identity\r\n",
					post + "Transfer-Encoding: identity\r\nContent-Length: 3\r\n",
					post + "Transfer-Encoding: chunked\r\nContent-Length: 3\r\n",
					post + "Transfer-Encoding: \vchunked\r\n",
					post + "X: y\rContent-Length: 3\r\n",
					post + "Connection: Content-Length\r\nContent-Length: 3\r\n",
					post + "Host: a.test\r\n",
					std::string("POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n"),
					std::string("GET / HTTP/1.1\r\n"),
					std::string("GET / HTTP/1.1\r\n Host: a.test\r\n"),
					std::string("GET / HTTP/1.1\r\nHost: a.test, b.test\r\n"),
					std::string("GET / HTTP/1.1\r\nHost: a.test:80@b.test\r\n"),
					std::string("GET http://b.test/ HTTP/1.1\r\nHost: a.test\r\n"),
					std::string("GET http://a.test@b.test/ HTTP/1.1\r\nHost: a.test\r\n"),
					std::string("GET http://a.test:81/ HTTP/1.1\r\nHost: a.test:80\r\n"),
					std::string("GET @b.test/ HTTP/1.1\r\nHost: a.test\r\n"),
					std::string("CONNECT a.test:443 HTTP/1.1\r\nHost: a.test\r\n"),
					std::string("connect / HTTP/1.1\r\nHost: a.test\r\n")}) {
		CAPTURE(head);
		const World world = after_request(head + "\r\nabc");
		CHECK(world.reason == Reason::bad_request);
		CHECK(world.to[server_side].bytes == "");
	}
}

TEST_CASE("a malformed chunked body never ends at the server")
{
	for (const char *body : {"3\nabc\r\n0\r\n\r\n", "3\r\nabcde\r\n0\r\n\r\n", "0x3\r\nabc\r\n0\r\n\r\n",
				 "-3\r\nabc\r\n0\r\n\r\n", "3;a\nb\r\nabc\r\n0\r\n\r\n",
				 "10000000000000003\r\nabc\r\n0\r\n\r\n", "0\r\nHost: b.test\r\n\r\n"}) {
		CAPTURE(std::string(body));
		const World world = after_request(chunked + body);
		CHECK(world.reason == Reason::bad_request);
		CHECK(!world.to[server_side].bytes.ends_with("0\r\n\r\n"));
	}
}

TEST_CASE("the server gets the parsed form of a request")
{
	CHECK(after_request("\r\nGET / HTTP/1.1\nhost:a.test \nX: a\r\n b\n\n").to[server_side].bytes ==
	      "GET / HTTP/1.1\r\nhost: a.test\r\nX: a b\r\n\r\n");
	CHECK(after_request(chunked + "00A;name=\"v\"\r\n0123456789\r\n0\r\nSum:1\r\n\r\n")
		      .to[server_side]
		      .bytes == chunked + "a\r\n0123456789\r\n0\r\nSum: 1\r\n\r\n");
}

TEST_CASE("a host is read in every legal spelling")
{
	const auto named = [](const std::string &target, const std::string &host) {
		return after_request(text("OPTIONS ", target, " HTTP/1.1\r\nHost: ", host, "\r\n\r\n"))
			.admitted.at(0);
	};
	CHECK(named("/a?b", "A.Test.:8080") == "a.test/a?b");
	CHECK(named("*", "a_b.test:") == "a_b.test*");
	CHECK(named("/", "[2001:DB8:0::1]:80") == "2001:db8::1/");
	CHECK(named("HTTP://A.test:80?b", "a.test") == "a.test/?b");
	CHECK(named("/", "") == "/");
}

TEST_CASE("a response with a doubtful length does not reach the client")
{
	World world;
	const auto bridge = make_http1_bridge(world, world, false);
	world.feed(*bridge, client_side, post + "\r\n");
	world.feed(*bridge, server_side,
		   "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\na");
	CHECK(world.reason == Reason::bad_response);
	CHECK(world.to[client_side].bytes == "");
}

TEST_CASE("an untidy response with one framing is repaired, and the next response follows it")
{
	const std::string status = "HTTP/1.1 200 OK\r\n", coding = "Transfer-Encoding: chunked\r\n",
			  length = "Content-Length: 1\r\n";
	const std::string sized = length + "\r\na", chunks = coding + "\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n";
	for (const auto &[sent, wanted] : {std::pair(length + sized, sized),
					   {coding + chunks, chunks},
					   {length + chunks, chunks},
					   {"Transfer-Encoding: identity\r\n" + sized, sized},
					   {"A : b\r\n" + sized, "A: b\r\n" + sized},
					   {"Made By: us\r\nno colon\r\n" + sized, sized},
					   {"A: \x01\rB: c\r\n" + sized, "A: \x01 B: c\r\n" + sized},
					   {coding + "\r\n1  \r\na\r\n1\t\r\nb\r\n0 \r\n\r\n", chunks}})
		for (const std::size_t piece_bytes : {1, 1000}) {
			World world;
			const auto bridge = make_http1_bridge(world, world, false);
			for (int i = 0; i < 2; i++) {
				world.feed(*bridge, client_side, post + "\r\n");
				world.feed(*bridge, server_side, status + sent, piece_bytes);
				CHECK(std::exchange(world.to[client_side].bytes, "") == status + wanted);
			}
		}
}

TEST_CASE("an HTTP/2 request that arrives together with the client's close reaches the server")
{
	using tls::test::unhex;
	World world;
	const auto bridge = make_http2_bridge(world, world);
	const std::string settings = unhex("000000040000000000"),
			  head = unhex("00000b0105000000018387840106"), empty_post = head + "a.test";
	world.feed(*bridge, client_side, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings);
	world.to[server_side].bytes.clear();
	bridge->receive(client_side, empty_post);
	bridge->receive_end(client_side, End::clean);
	CHECK(world.admitted == std::vector<std::string>{"a.test/"});
	CHECK(world.to[server_side].bytes.contains(unhex("010500000001")));
}

TEST_CASE("first bytes are HTTP if any server may think so")
{
	for (const char *line : {"GET /", "\r\n\r\nget /", "POST /a HTTP/1.1", "x\t*\thttp/1.0",
				 "PRI * HTTP/2.0", "GET http://a"})
		CHECK_MESSAGE(protocol_of(line) == Protocol::http, line);
	for (const char *line : {"SSH-2.0-a\r\n", "EHLO a\r\n", "GET key\r\n", "\1\2", "{\"a\"",
				 "OPTIONS rtsp://a RTSP/1.0\r\n"})
		CHECK_MESSAGE(protocol_of(line) == Protocol::other, line);
	for (const char *line : {"", "\r\n", "GE", "POST /a HTT", "\x16\3"})
		CHECK_MESSAGE(!protocol_of(line), line);
}

TEST_CASE("a ClientHello gives its name, its versions of HTTP, and whether it offers TLS 1.3")
{
	using namespace tls::test;
	const std::string hello = hello_for("a.test", number(16, 2) + sized(sized("\10grpc-exp\2h2", 2), 2) +
							      number(43, 2) + sized(sized("\3\4\3\3", 1), 2));
	FirstBytes first;
	first.add(hello + record("early", 23));
	CHECK(first.protocol() == Protocol::tls);
	CHECK(first.hello().name == "a.test");
	CHECK(first.hello().alpn == "\2h2");
	CHECK(first.hello().offers_tls13);
	CHECK(first.hello().size_bytes == hello.size());
	const std::string message = handshake(name_extension("a.test"));
	CHECK(protocol_of(record(message.substr(0, 2)) + record(message.substr(2))) == Protocol::tls);
	CHECK(protocol_of(record(message + message)) == Protocol::unreadable);
	CHECK(protocol_of(hello_for("a b")) == Protocol::unreadable);
}

TEST_CASE("a ClientHello in the format of SSL 2 does not pass as another protocol")
{
	CHECK(protocol_of("\x80\x2e\1\3\3") == Protocol::unreadable);
	CHECK(protocol_of("\x80\x2e\2") == Protocol::other);
	CHECK(protocol_of("\xff\xfd\1") == Protocol::other);
	FirstBytes first;
	first.add("\x80\x2e\1");
	CHECK(!first.protocol());
	CHECK(!first.may_be_other());
}

TEST_CASE("the second ClientHello of a relayed connection must have the name of the first")
{
	using tls::test::record;
	const std::string opening = hello_for("a.test") + record("\1", 20);
	const std::string retry = record(tls::test::unhex("020000540303cf21ad74e59a6111be1d8c021e65b891"));
	const std::string usual = record(tls::test::unhex("020000540303000102030405060708090a0b0c0d0e0f"));
	const auto passes = [&](const std::string &answer, const std::string &next) {
		World world;
		FirstBytes first;
		first.add(opening);
		const auto relay = make_relay(world, world, first);
		world.feed(*relay, client_side, opening + next, 100);
		CHECK(world.to[server_side].bytes == opening);
		const bool is_open = world.feed(*relay, server_side, answer, 1);
		CHECK(world.to[server_side].bytes == (is_open ? opening + next : opening));
		return is_open;
	};
	CHECK(passes(retry, hello_for("a.test")));
	CHECK(!passes(retry, hello_for("b.test")));
	CHECK(passes(usual, record("key exchange")));
}

} // namespace neuwerk::proxy
