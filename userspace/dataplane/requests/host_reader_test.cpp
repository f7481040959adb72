// Tests which hosts the readers find, whole and byte by byte.
#include "dataplane/requests/host_reader.h"

#include "base/text.h"
#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

#include <sstream>

namespace neuwerk::dataplane {

namespace {

using namespace std::string_literals;

// "-" is a request without a name, and "?" is an unreadable one.
std::string hosts_in(std::string_view stream, std::size_t step_bytes = SIZE_MAX)
{
	HostReader reader;
	RequestedHosts hosts;
	for (std::size_t at = 0; at < stream.size() && !reader.is_done();) {
		const ReadProgress progress = reader.read(stream.substr(at, step_bytes), hosts);
		at += progress.read_bytes + progress.body_bytes;
	}
	reader.finish(hosts);
	std::string words;
	for (const RequestedHost &host : hosts)
		words += text(words.empty() ? "" : " ", !host.is_readable   ? "?"
							: host.name.empty() ? "-"
									    : host.name);
	return words;
}

void expect(const std::string &stream, const std::string &hosts)
{
	CAPTURE(stream.substr(0, 200));
	CHECK(hosts_in(stream) == hosts);
	CHECK(hosts_in(stream, 1) == hosts);
}

std::string frame(char type, char flags, const std::string &payload)
{
	return text("\0\0"s, static_cast<char>(payload.size()), type, flags, "\0\0\0\1"s, payload);
}

std::string with_body(std::string_view method, const std::string &body)
{
	return text(method, " / HTTP/1.1\r\nHost: a\r\nContent-Length: ", body.size(), "\r\n\r\n", body);
}

std::string with_chunk(std::string_view method, const std::string &body)
{
	std::ostringstream size;
	size << std::hex << body.size();
	return text(method, " / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n", size.str(),
		    "\r\n", body, "\r\n0\r\n\r\n");
}

const std::string get = "GET / HTTP/1.1\r\n", post = "POST / HTTP/1.1\r\nHost: a\r\n";
const std::string second = get + "Host: b\r\n\r\n"; // 27 bytes
const std::string preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

} // namespace

TEST_CASE("every spelling of a host is found")
{
	expect(get + "Accept: */*\r\nhOST:\tA.Test.:8080 \r\n\r\n" + second, "a.test b");
	expect("GET / HTTP/1.1\nHost: a\n\n\r\n" + second, "a b");
	expect(get + "Host: [2001:DB8::1]:80\r\n\r\n", "2001:db8::1");
	expect(get + "Host: a\r\nHost: b\r\n\r\n", "a b");
	expect("GET http://user:pw@b:80?x HTTP/1.1\r\nHost: a\r\n\r\n", "b a");
	expect("GET /?to=http://b/ HTTP/1.1\r\nReferer: http://b/\r\nHost: a\r\n\r\n", "a");
	expect("CONNECT b:443 HTTP/1.1\r\n\r\n", "b");
	expect("GET / HTTP/1.0\r\n\r\n", "-");
	expect("GET http://b/\r\n", "b");
	expect("GET /\r\nHost: b\r\n\r\n", "- b");
	expect(get + "Host : b\r\n\r\n", "b -");
	expect(get + "X: y\rHost: b\r\n\r\n", "b -");
	expect(get + "Host: b", "b");
	CHECK(hosts_in("BITS_POST / HTTP/1.1\r\nHost: a\r\n\r\n") == "a");
}

TEST_CASE("a host that servers read differently is unreadable")
{
	for (const std::string &value : {"a b"s, "a,b"s, "a@b"s, "b%2ea"s, "b\0a"s, "b:80.a"s, ".b"s,
					 "a\r\n .b"s, "a\r.b"s, std::string(70'000, ' ')})
		CHECK_MESSAGE(hosts_in(text(get, "Host: ", value, "\r\n\r\n")).contains('?'),
			      value.substr(0, 20));
	for (const char *target : {"http:/b/", "http://a#@b/", "http://a\\@b/", "http:///b"})
		expect(text("GET ", target, " HTTP/1.1\r\n\r\n"), "?");
}

TEST_CASE("an overlong request line does not hide the end of its authority")
{
	const std::string blanks(Http1Hosts::line_limit_bytes - 100, ' ');
	CHECK(hosts_in(text("GET", blanks, "http://a.test:", std::string(200, '0'), "@b/ HTTP/1.1\r\n\r\n"))
		      .contains('?'));
	CHECK(hosts_in(text("CONNECT", blanks, blanks, "b:443 HTTP/1.1\r\n\r\n")).contains('b'));
}

TEST_CASE("a body with certain framing is skipped")
{
	expect(post + "Content-Length: 27\r\n\r\n" + second + get + "Host: c\r\n\r\n", "a c");
	expect(post + "Transfer-Encoding: Chunked\r\n\r\n1B;x=y\r\n" + second + "\r\n0\r\nSum: 1\r\n\r\n" +
		       get + "Host: c\r\n\r\n",
	       "a c");
}

TEST_CASE("ambiguous framing is not refused and hides no request")
{
	for (const std::string &head :
	     {post + "Content-Length: 0\r\nContent-Length: 27\r\n\r\n", post + "Content-Length : 27\r\n\r\n",
	      post + "Content-Length: +27\r\n\r\n", post + "Content-Length: 027\r\n\r\n",
	      post + "no colon\r\nContent-Length: 27\r\n\r\n", post + "X: y\nContent-Length: 27\r\n\r\n",
	      post + "Content-Length: 18446744073709551643\r\n\r\n",
	      post + "Content-Length: 4\r\nTransfer-Encoding: chunked\r\n\r\n1b\r\n",
	      post + "Transfer-Encoding: xchunked\r\n\r\n1b\r\n",
	      post + "Transfer-Encoding: chunked\r\n\r\n1b\n", post + "\r\n" + std::string(200'000, 'x')})
		expect(head + second, "a - b");
}

TEST_CASE("text in a body names no host, whatever the method, and later uploads are skipped")
{
	const std::string upload = with_body("PUT", second);
	for (const char *method : {"GET", "HEAD", "DELETE", "OPTIONS", "TRACE", "POST", "PATCH"})
		for (const std::string &body :
		     {R"({"query": {"term": {"url": "http://b/"}}})"s, "db:\n  host: b\nhost: b\n"s,
		      "host: \"{{ db }}\""s, "Host: b\r\n\r\n"s, "You can get http://b/a there.\n"s,
		      "Get http://b/a: connection refused\n"s, "Visit http://b/a today"s, "url=http://b/"s,
		      R"({"message":"GET /a HTTP/1.1 referred by https://b/ took 3 ms"})"s + "\nhost: b\n",
		      R"(192.0.2.1 - - [1/Jan/2026] "GET http://b/ HTTP/1.1" 200 5 "https://b/")"s,
		      "HTTP/1.1 200 OK\r\nHost: b\r\nContent-Length: 9\r\n\r\n"s, "\0\xff\r\r\n\n"s,
		      get + "Host: a\r\nContent-Length: 0\r\n\r\nhost: b\n",
		      "{\"ids\": \"" + std::string(70'000, 'x') + " http://b/\"}"}) {
			expect(with_body(method, body) + upload + get + "Host: c\r\n\r\n", "a c");
			expect(with_chunk(method, body) + upload + get + "Host: c\r\n\r\n", "a c");
		}
}

TEST_CASE("a request in a body that a server may ignore is found")
{
	const std::string blanks(70'000, ' '), letters(70'000, 'x');
	const std::pair<std::string, const char *> bodies[] = {
		{second, "a b"},
		{"text\n\n" + second, "a b"},
		{R"({"a": 1, "b": 2, "c": 3})" + second, "a b"},
		{R"({"a": 1, "b": 2, "c": 3}GET http://b/ HTTP/1.1)" + "\r\n\r\n"s, "a b"},
		{"get http://b/\n\n", "a b"},
		{"GET http://b/ x\n\n", "a b"},
		{"CONNECT b:443 HTTP/1.1\r\n\r\n", "a b"},
		{"PROPFIND http://b/x y z 1 2 3 HTTP/1.1\r\n\r\n", "a b"},
		{"any http://b/ HTTP/1.1x y\r\n\r\n", "a b"},
		{"GET\rhttp://b/\rHTTP/1.1\r\n\r\n", "a b -"},
		{"GET / HTTP/1.1\rHost: b\r\r\n\r\n", "a - b ?"},
		{get + "no colon\r\nX: y\n\nhOST : b\r\n\r\n", "a - b"},
		{get + "\r\n", "a -"},
		{"GET /\n\n", "a -"},
		{"GET x\nHost: b\n\n", "a - b"},
		{get + "Host: a\r\n .b\r\n\r\n", "a ?"},
		{preface, "a ? -"},
		{blanks + "GET" + blanks + "http://b/" + letters + " HTTP/1.1\r\n\r\n", "a b"},
		{get + "Host:" + blanks + "b\r\n\r\n", "a b"},
		{"GET http://" + std::string(503, 'x') + "@a.b/ HTTP/1.1\r\n\r\n", "a ?"}};
	for (const auto &[body, hosts] : bodies) {
		CAPTURE(body.substr(0, 100));
		for (const char *method : {"GET", "HEAD", "DELETE", "OPTIONS", "TRACE"})
			expect(with_body(method, body), hosts);
		expect(with_chunk("GET", body), hosts);
	}
}

TEST_CASE("a request that begins in a body that a server may ignore is followed beyond it")
{
	const std::string upload = with_body("PUT", second);
	expect(with_body("GET", "GET http://b/?") + post + "\r\n", "a b");
	expect(with_body("GET", "GET http://") + "b / HTTP/1.1\r\nHost: a\r\n\r\n", "a b");
	expect(with_body("GET", get + "Host: b") + "\r\n" + post + "\r\n", "a b");
	expect(with_body("GET", get + "X: ") + "GET http://a/ HTTP/1.1\r\n\r\n", "a -");
	for (const std::string &body : {get + "X: ", get, "GET /?"s, "x\rGET /?"s, "POST / HTTP/1.0 "s})
		CHECK_MESSAGE(hosts_in(with_body("GET", body) + upload).contains('b'), body);
	expect(with_body("GET", get + "Host: ") + "a\r\n .b\r\n\r\n", "a ?");
	expect(with_body("GET", "GE") + with_body("T", second), "a b");
	// The server takes the next head and a part of its body for the body of the hidden request.
	expect(with_body("GET", post + "Content-Length: 51\r\n\r\n") + with_body("PUT", "xx" + second),
	       "a - b");
	// Only the body of the joined request is in doubt, and text in it is still text.
	expect(with_body("GET", get) + with_body("PUT", "host: b\n") + upload, "a -");
}

TEST_CASE("HTTP/2 may follow an upgrade with a body, unless a request in the body hides the preface")
{
	const std::string upgrade =
		"DELETE / HTTP/1.1\r\nHost: a\r\nUpgrade: h2c\r\nContent-Length: 6\r\n\r\n";
	expect(upgrade + "{\"\":1}" + preface + frame(1, 4, "\x82\x84\x41\1c"), "a c");
	expect(upgrade + "GET /?" + preface, "a ?");
}

TEST_CASE("the authority of each HTTP/2 request is found")
{
	const std::string first = frame(4, 0, "") + frame(1, 4, "\x82\x84\x41\1a") + frame(0, 0, second);
	expect(preface + first + frame(1, 8, "\1\x82\x41\2bP") + frame(9, 4, "c") + frame(1, 4, "\x82\xbf"),
	       "a bc");
	expect(preface + frame(1, 4, "\x82\x84"), "-");
	expect(get + "Host: c\r\nUpgrade: h2c\r\n\r\n" + preface + first, "c a");
	expect(preface + frame(1, 4, "\xfe"), "?");
	expect("PRI * HTTP/2.0\r\nHost: b\r\n\r\n", "?");
}

TEST_CASE("TLS shows its server name, and another protocol has no name")
{
	expect(tls::test::client_hello("a.test") + second, "a.test");
	expect("SSH-2.0-client\r\n" + second, "-");
}

} // namespace neuwerk::dataplane
