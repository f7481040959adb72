// Tests that the signed events of current restrictions outlast renewals and restarts.
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "controller/modes/fabric/event_log_fixture.h"
#include "cluster/fabric/signed_event.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

constexpr RestrictionKind lock_kind{.topic = "lock", .lifted_by = "unlock"};

struct Locks {
	explicit Locks(EventLog &log)
	{
		log.add_kind(lock_kind);
	}
};

} // namespace

TEST_CASE("renewals replace each other, and pages bring every current event once")
{
	SignedRestrictions all;
	const std::uint64_t count = SignedRestrictions::page_limit_count + 10;
	for (std::uint64_t stamp = 1; stamp <= count; stamp++)
		all.add(lock_kind, {"lock", text(stamp), stamp}, text("first ", stamp));
	for (std::uint64_t stamp = 2; stamp <= 11'000; stamp++)
		all.add(lock_kind, {"lock", "1", stamp}, text("renewal ", stamp));
	CHECK(all.add(lock_kind, {"lock", "1", 7}, "late").empty());
	const auto first = all.changes_after(0, 0), second = all.changes_after(first.sequence, 0);
	CHECK(first.has_more);
	REQUIRE(first.records.size() + second.records.size() == count);
	CHECK(second.records.back() == "renewal 11000");
	CHECK(all.changes_after(second.sequence, 0).records.empty());
	CHECK(all.changes_after(0, all.checksum()).records.empty());
}

TEST_CASE("a short revocation does not replace a permanent one")
{
	constexpr RestrictionKind kind{.topic = "user", .grows_with_start = true};
	SignedRestrictions all;
	all.add(kind, {"user", "a", 1, 1}, "permanent");
	all.add(kind, {"user", "a", 2, 2, 1000}, "short");
	CHECK(all.changes_after(0, 0).records == std::vector<std::string>{"permanent", "short"});
	all.forget_old(2 * retention_ms);
	CHECK(all.changes_after(0, 0).records == std::vector<std::string>{"permanent"});
}

TEST_CASE_FIXTURE(EventLogFixture,
		  "a signed event outlasts the event log and a restart, and stays in its fabric")
{
	const crypto::SigningKey key = crypto::generate_signing_key();
	const auto lock = fabric::sign_event("f", event("lock", "a", 9 * retention_ms),
					     {key.public_key, key.private_pkcs8}, 1);
	CHECK(fabric::is_genuine_event("f", lock.record));
	CHECK_FALSE(fabric::is_genuine_event("g", lock.record));
	{
		Running<Locks> log(*this);
		now_ms += 2 * retention_ms;
		steady_ms += 2 * retention_ms;
		log.append("f", lock);
		REQUIRE(log.flush().empty());
	}
	Running<Locks> log(*this);
	CHECK(log.records("f").empty());
	CHECK(log.signed_events_of("f", {"lock", "a"}) == std::vector{lock.record});
	CHECK(log.signed_events_of("g", {"lock", "a"}).empty());
}
