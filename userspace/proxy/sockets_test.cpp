// Tests which destinations the proxy refuses. It opens no socket.
#include "proxy/sockets.h"

#include "base/address.h"

#include <doctest/doctest.h>

namespace neuwerk::proxy {

TEST_CASE("loopback, link-local, unspecified, multicast and own addresses are forbidden in every spelling")
{
	const Settings settings{.source_ipv4 = *parse_address("192.0.2.2"),
				.own_addresses = {*parse_address("10.0.0.1")}};
	const auto is_forbidden = [&](const char *address) {
		return is_forbidden_destination(parse_address(address).value(), settings);
	};
	for (const char *address : {"127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1", "169.254.1.1",
				    "::ffff:169.254.1.1", "fe80::1", "0.0.0.0", "0.1.2.3", "::", "224.0.0.1",
				    "ff02::1", "255.255.255.255", "10.0.0.1", "::ffff:10.0.0.1", "192.0.2.2"})
		CHECK_MESSAGE(is_forbidden(address), std::string(address));
	for (const char *address : {"10.0.0.2", "198.51.100.7", "2001:db8::1", "fd00::1"})
		CHECK_MESSAGE(!is_forbidden(address), std::string(address));
}

} // namespace neuwerk::proxy
