// Checks which hostname a connection gets when several names share an address.
#include "telemetry/findings/client_lookups.h"

#include <doctest/doctest.h>

namespace neuwerk::observe {

TEST_CASE("a connection gets the names that its own client resolved just before it")
{
	using Names = std::vector<std::string>;
	const auto at = [](int ms) { return Instant() + std::chrono::milliseconds(ms); };
	const Address client = ipv4(1), other = ipv4(2), shared = ipv4(9);
	ClientLookups lookups;
	lookups.watch(client);
	lookups.watch(other);
	lookups.add(ipv4(3), shared, "unwatched.test", at(0));
	lookups.add(client, shared, "unused.test", at(0));
	lookups.add(client, shared, "a.test", at(5000));
	lookups.add(client, shared, "b.test", at(5001));
	lookups.add(other, shared, "other.test", at(5002));
	lookups.add(client, shared, "git.test", at(5020));
	CHECK(lookups.likely_name_for({client, shared, 443}, at(5500)) == "a.test");
	CHECK(lookups.names_for({client, shared, 443}, at(5010)) == Names{"a.test", "b.test"});
	CHECK(lookups.names_for({client, shared, 22}, at(5030)) == Names{"git.test"});
	CHECK(lookups.likely_name_for({client, shared, 443}, at(6000)) == "b.test");
	CHECK(lookups.names_for({ipv4(3), shared, 22}, at(5030)).empty());

	for (std::uint32_t each = 0; each < ClientLookups::pair_limit_count; each++) {
		lookups.add(other, ipv4(100 + each), "flood.test", at(6000));
		if (each % 1000 == 0)
			CHECK(lookups.likely_name_for({client, shared, 22}, at(6000)) == "git.test");
	}
	CHECK(lookups.names_for({other, shared, 443}, at(7000)).empty());
}

} // namespace neuwerk::observe
