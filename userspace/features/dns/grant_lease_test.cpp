// Tests when the poller may reject, given the renewals of the lease.
#include "features/dns/grant_lease.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

TEST_CASE("the lease ends with a pause or a missed grant, and returns after the recovery")
{
	using namespace std::chrono_literals;
	__u64 until_ns = 0;
	GrantLease lease(until_ns);
	Instant now{1h};
	const auto holds_after = [&](Duration time) {
		for (const Instant end = now + time; now < end; now += GrantLease::renewal_period)
			lease.renew(now, now);
		return now < Instant(std::chrono::nanoseconds(until_ns));
	};
	CHECK(holds_after(1s));
	now += 300ms;
	CHECK(holds_after(250ms));
	now += 550ms; // The other members wait for 800 ms.
	CHECK_FALSE(holds_after(0s));
	CHECK_FALSE(holds_after(2s));
	CHECK(holds_after(1s));
	lease.note_miss(now);
	CHECK_FALSE(holds_after(2s));
	CHECK(holds_after(1s));
	lease.release();
	CHECK_FALSE(lease.is_limited());
}

TEST_CASE("a renewal that has waited behind grants counts from the time at which it began to wait")
{
	using namespace std::chrono_literals;
	__u64 until_ns = 0;
	GrantLease lease(until_ns);
	const Instant begin{1h};
	lease.renew(begin, begin + 400ms);
	CHECK(Instant(std::chrono::nanoseconds(until_ns)) == begin + GrantLease::lifetime);
	lease.renew(begin + 250ms, begin + 750ms);
	CHECK(until_ns == GrantLease::ended);
}

} // namespace neuwerk::daemon
