// Tests seeds as operators write them.
#include "cluster/enrolment/join_seeds.h"

#include "base/text.h"

#include <doctest/doctest.h>

#include <algorithm>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

Result<std::vector<ServiceTarget>> no_lookup(const std::string &)
{
	FAIL("nothing to look up");
	return fail(ErrorKind::internal, "");
}

} // namespace

TEST_CASE("seeds are addresses and names, with the join port where they have none")
{
	const auto seeds = unfold_seeds({"192.0.2.7", "192.0.2.8:7000", "[2001:db8::7]", "[2001:db8::7]:7000",
					 "fw1.example.net", "192.0.2.7:9601"},
					no_lookup);
	REQUIRE(seeds);
	CHECK(*seeds == std::vector<std::string>{"192.0.2.7:9601", "192.0.2.8:7000", "[2001:db8::7]:9601",
						 "[2001:db8::7]:7000", "fw1.example.net:9601"});
	for (const char *wrong : {"", "192.0.2.256", "host name", "2001:db8::7", "a:0"}) {
		CAPTURE(wrong);
		const auto refused = unfold_seeds({wrong}, no_lookup);
		REQUIRE_FALSE(refused);
		CHECK(refused.error().what.starts_with(text("join seed '", wrong, "'")));
	}
}

TEST_CASE("a service name expands by priority, then weight, and a failed one does not affect the others")
{
	const auto lookup = [](const std::string &name) -> Result<std::vector<ServiceTarget>> {
		if (name == "_down._tcp.x")
			return fail(ErrorKind::unavailable, "DNS: SRV _down._tcp.x: try again");
		return std::vector<ServiceTarget>{
			{"c", 1, 20, 0}, {"b", 2, 10, 1}, {"a", 3, 10, 9}, {"a", 3, 10, 9}};
	};
	CHECK(unfold_seeds({"_up._tcp.x", "z"}, lookup).value() ==
	      std::vector<std::string>{"a:3", "b:2", "c:1", "z:9601"});
	CHECK(unfold_seeds({"_down._tcp.x", "z"}, lookup).value() == std::vector<std::string>{"z:9601"});
	CHECK(unfold_seeds({"_down._tcp.x"}, lookup).error().kind == ErrorKind::unavailable);
}

TEST_CASE("a node leaves itself out of a list that is the same everywhere, by address and by name")
{
	const HostLookup names = [](const std::string &host) -> std::vector<std::string> {
		if (host == "fw1.example.net")
			return {"2001:db8::1", "10.0.0.1"};
		return host == "unknown" ? std::vector<std::string>{} : std::vector{host};
	};
	const std::vector<std::string> list = {"10.0.0.1:9601",        "10.0.0.2:9601",
					       "fw1.example.net:9601", "fw1.example.net:9700",
					       "unknown:9601",         "[2001:db8::2]:9601"};
	const std::vector<std::string> others = {"10.0.0.2:9601", "fw1.example.net:9700", "unknown:9601",
						 "[2001:db8::2]:9601"};
	CHECK(without_own(list, 9601, {"127.0.0.1", "10.0.0.1"}, names) == others);
	CHECK(look_up_host("::1") == std::vector<std::string>{"::1"});
	const auto own = addresses_of_this_host();
	CHECK(std::ranges::find(own, "127.0.0.1") != own.end());
}

TEST_CASE("the two listeners of a node use adjacent ports")
{
	CHECK(join_listener_of("[2001:db8::1]:9600") == "[2001:db8::1]:9601");
	CHECK(cluster_listener_of("fw1:9601") == "fw1:9600");
}
