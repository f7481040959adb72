// Tests that a data plane dials its parents by their SRV priorities and weights (RFC 2782).
#include "cluster/distribution/dial_order.h"

#include <doctest/doctest.h>

#include <map>

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

DialOrder ranked_order(int node)
{
	const std::map<std::string, ServiceRank> ranks{
		{"large", {10, 3}}, {"small", {10, 1}}, {"backup", {20, 100}}};
	return {std::to_string(node),
		{.parents =
			 [] {
				 return std::vector<std::string>{"backup", "large", "small"};
			 },
		 .rank_of = [ranks](const std::string &address) { return ranks.at(address); }}};
}

} // namespace

TEST_CASE("nodes spread by weight over the parents with the lowest priority")
{
	std::map<std::string, int> counts;
	for (int node = 0; node < 2000; node++)
		counts[ranked_order(node).next({}, true)->address]++;
	CHECK(counts["backup"] == 0);
	CHECK(std::abs(counts["large"] - 1500) < 80);
}

TEST_CASE("after a lost stream the backup comes last, unless the other parents are unusable")
{
	const Duration hour = std::chrono::hours(1);
	for (const bool is_unusable : {false, true}) {
		DialOrder order = ranked_order(1);
		for (int round = 0; round < 2; round++) {
			order.lost(order.next(Instant(hour), true)->address, hour, {});
			if (is_unusable)
				order.pass_over();
		}
		CHECK((order.next(Instant(hour), true)->address == "backup") == is_unusable);
	}
}
