// Tests which hosts the readers find, whole and byte by byte.
#include "dataplane/requests/host_reader.h"

#include "base/text.h"
#include "base/tls/test_hellos.h"

#include <doctest/doctest.h>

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
		CHECK_MESSAGE(hosts_in(text(get, "Host: ", value, "\r\n\r\n")).find('?') != std::string::npos,
			      value.substr(0, 20));
	for (const char *target : {"http:/b/", "http://a#@b/", "http://a\\@b/", "http:///b"})
		expect(text("GET ", target, " HTTP/1.1\r\n\r\n"), "?");
}

TEST_CASE("an overlong request line does not hide the end of its authority")
{
	const std::string blanks(Http1Hosts::line_limit_bytes - 100, ' ');
	CHECK(hosts_in(text("GET", blanks, "http://a.test:", std::string(200, '0'), "@b/ HTTP/1.1\r\n\r\n"))
		      .find('?') != std::string::npos);
	CHECK(hosts_in(text("CONNECT", blanks, blanks, "b:443 HTTP/1.1\r\n\r\n")).find('b') !=
	      std::string::npos);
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
	      post + "Transfer-Encoding: chunked\r\n\r\n1b\n", get + "Host: a\r\nContent-Length: 27\r\n\r\n",
	      post + "\r\n" + std::string(200'000, 'x')})
		expect(head + second, "a - b");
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
