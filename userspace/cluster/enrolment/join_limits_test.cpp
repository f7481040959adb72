// Tests the bounds and the expiry of the rate limiter and the nonce cache.
#include "cluster/enrolment/join_limits.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cluster;
using namespace std::chrono_literals;

TEST_CASE("a silent source regains its burst and no more")
{
	JoinRateLimit limit;
	Instant now{};
	for (int i = 0; i < 20; i++)
		CHECK(limit.admit("a", now));
	CHECK_FALSE(limit.admit("a", now));
	now += 1h;
	for (int i = 0; i < 20; i++)
		CHECK(limit.admit("a", now));
	CHECK_FALSE(limit.admit("a", now));
}

TEST_CASE("refused requests do not delay the next admission")
{
	JoinRateLimit limit;
	Instant now{};
	while (limit.admit("a", now))
		;
	int admitted = 0;
	for (int i = 0; i < 100; i++) {
		now += 100ms;
		admitted += limit.admit("a", now) ? 1 : 0;
	}
	CHECK(admitted >= 49);
	CHECK(admitted <= 50);
}

TEST_CASE("the table of sources is bounded and evicts the least recently seen one")
{
	JoinRateLimit limit;
	Instant now{};
	while (limit.admit("noisy", now))
		;
	for (std::size_t i = 0; i < 2 * join_source_limit_count; i++) {
		now += 1us;
		CHECK(limit.admit(text("source ", i), now));
		CHECK_FALSE(limit.admit("noisy", now)); // always recent, so never evicted
		REQUIRE(limit.source_count() <= join_source_limit_count);
	}
}

TEST_CASE("a nonce is remembered for ten minutes")
{
	NonceMemory memory;
	CHECK(memory.take("a", 0) == NonceMemory::Outcome::fresh);
	CHECK(memory.take("a", nonce_memory_ms) == NonceMemory::Outcome::seen);
	CHECK(memory.take("b", nonce_memory_ms) == NonceMemory::Outcome::fresh);
	CHECK(memory.take("a", nonce_memory_ms + 1) == NonceMemory::Outcome::fresh);
	CHECK(memory.take("b", nonce_memory_ms + 1) == NonceMemory::Outcome::seen);
}

TEST_CASE("a full nonce cache refuses instead of evicting early")
{
	NonceMemory memory;
	for (std::size_t i = 0; i < nonce_limit_count; i++)
		REQUIRE(memory.take(text(i), 0) == NonceMemory::Outcome::fresh);
	CHECK(memory.take("one more", 1) == NonceMemory::Outcome::full);
	CHECK(memory.take("0", 1) == NonceMemory::Outcome::seen);
	CHECK(memory.take("one more", nonce_memory_ms + 1) == NonceMemory::Outcome::fresh);
}
