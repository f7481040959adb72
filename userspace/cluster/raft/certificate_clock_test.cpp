// Tests clusters whose first boot had an unset or wrong clock. gRPC validates certificates against the real
// one.
#include "cluster/raft/member_fixture.h"

#include "cluster/pki/test_sanitizers.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_SUITE_BEGIN("members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a cluster that was created in 1970 or in 2040 accepts members once the clock is right")
{
	constexpr std::int64_t day_s = 86'400;
	for (const std::int64_t founded_s : {std::int64_t{60}, std::int64_t{2'208'988'800}}) {
		CAPTURE(founded_s);
		Lab lab;
		lab.ahead_s = founded_s - std::time(nullptr);
		lab.must_start(1);
		CHECK(std::abs(lab.members[1]->certificate_ends_s() - founded_s) < 100 * day_s);
		lab.ahead_s = 0;
		Lab::await([&] {
			const std::int64_t left_s = lab.members[1]->certificate_ends_s() - std::time(nullptr);
			return left_s > 80 * day_s && left_s < 100 * day_s;
		});
		lab.must_start(2, {lab.seed(1)});
		lab.must_start(3, {lab.seed(2)});
		lab.await_voters(3);
		lab.must_write(3, "from/the/last");
		Lab::await([&] { return lab.has(1, "from/the/last"); });
	}
}

TEST_SUITE_END();
