// Tests how the password and the addresses of a parent proxy are read and kept.
#include "features/service_plane/upstream_reader.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

TEST_CASE("a password is read as editors save it, and a failed read or lookup keeps the last result")
{
	using namespace std::string_literals;
	ProxyConfig config;
	config.upstream.parent = {{"parent.test", 3128}, "a", "secret", {}};
	ManualClock clock;
	std::string password;
	Result<std::vector<Address>> addresses = std::vector{ipv4(0xc0000202), ipv4(0xc0000201)};
	UpstreamReader reader({config, clock, [&](const auto &) { return password; },
			       [&](const auto &) { return addresses; }});
	for (const std::string &saved : {"p"s, "p\r\n\r\n"s, "\xef\xbb\xbfp\n"s, "\xff\xfep\0\r\0\n\0"s}) {
		password = saved;
		CHECK(reader.read().parent_authorization() == "Basic YTpw");
		CHECK(reader.problem() == "");
	}
	addresses = fail(ErrorKind::unavailable, "no answer");
	clock.advance(UpstreamReader::lookup_period);
	CHECK(reader.read().parent_endpoints(0) == "192.0.2.1:3128");
	CHECK(reader.problem() == "proxy.parent.address: no answer");
	password = "two\nlines";
	CHECK(reader.read().parent_authorization() == "Basic YTpw");
	CHECK(reader.problem().contains("one line"));
}

} // namespace neuwerk::daemon
