// How an advertised endpoint may be written.
#include "base/node_endpoint.h"

#include <doctest/doctest.h>

#include <utility>

using namespace neuwerk;

TEST_CASE("endpoints are an address or a name and a port, in one spelling")
{
	const std::pair<const char *, const char *> goods[] = {
		{"192.0.2.7:9600", "192.0.2.7"},
		{"[2001:DB8:0:0::7]:9600", "2001:db8::7"},
		{"FW1.example.net:9600", "fw1.example.net"},
		{"fw_1:1", "fw_1"},
	};
	for (const auto &[endpoint, host] : goods) {
		CAPTURE(endpoint);
		const auto parsed = parse_node_endpoint(endpoint);
		REQUIRE(parsed);
		CHECK(parsed->host == host);
	}
	CHECK(format_node_endpoint({"2001:db8::7", 9600}) == "[2001:db8::7]:9600");
	CHECK(format_node_endpoint({"192.0.2.7", 9600}) == "192.0.2.7:9600");
	for (const char *wrong : {"", "192.0.2.7", ":9600", "192.0.2.7:0", "192.0.2.7:65536", "192.0.2.7:",
				  "192.0.2:9600", "192.0.2.07:9600", "2001:db8::7:9600", "[192.0.2.7]:9600",
				  "0.0.0.0:9600", "[::]:9600", "fw 1:9600", "fw..net:9600", "-fw:9600"}) {
		CAPTURE(wrong);
		const auto parsed = parse_node_endpoint(wrong);
		REQUIRE_FALSE(parsed);
		CHECK(parsed.error().kind == ErrorKind::invalid_argument);
	}
	CHECK_FALSE(parse_node_endpoint(std::string("192.0.2.7\0x:9600", 16)));
}
