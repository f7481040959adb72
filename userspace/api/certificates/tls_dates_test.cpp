// Tests certificate dates with injected clocks that are right, behind, ahead or unset.
#include "api/certificates/tls_dates.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

constexpr std::int64_t today_s = 1'797'000'000; // in December 2026
constexpr std::int64_t year_s = 365 * day_s;

bool is_good_at(const crypto::Validity &leaf, std::int64_t now_s)
{
	return leaf.from_s <= now_s && now_s <= leaf.until_s;
}

} // namespace

TEST_CASE("a leaf serves clients whose clocks are a day behind, and is renewed when a third of it is left")
{
	const auto leaf = leaf_validity(today_s);
	CHECK(is_good_at(leaf, today_s - day_s));
	CHECK_FALSE(is_leaf_due(leaf, today_s));
	CHECK_FALSE(is_leaf_due(leaf, today_s + 58 * day_s));
	CHECK(is_leaf_due(leaf, today_s + 60 * day_s));
	CHECK(is_good_at(leaf, today_s + 89 * day_s));
	const auto next = leaf_validity(today_s + 60 * day_s, leaf);
	CHECK(next.until_s - next.from_s == leaf_lifetime_s + leaf_backdate_s);
}

TEST_CASE("no leaf lasts longer than any client allows, whatever the clock says")
{
	for (const std::int64_t now_s : {std::int64_t{0}, std::int64_t{946'684'860}, set_clock_s, today_s})
		for (const std::int64_t before_s : {-30 * year_s, std::int64_t{0}, day_s, 10 * year_s}) {
			const auto leaf = leaf_validity(
				now_s, crypto::Validity{now_s + before_s, now_s + before_s + 20 * year_s});
			CHECK(leaf.until_s - leaf.from_s <= 825 * day_s);
			CHECK(leaf.until_s > leaf.from_s);
			CHECK_FALSE(is_leaf_due(leaf, now_s)); // the next check does not renew it again
		}
}

TEST_CASE("a first boot in 1970 or 2000 makes a leaf for clients whose clocks are right")
{
	for (const std::int64_t boot_s : {std::int64_t{60}, std::int64_t{946'684'860}}) {
		const auto leaf = leaf_validity(boot_s);
		CHECK(is_good_at(leaf, set_clock_s + year_s));
		CHECK_FALSE(is_leaf_due(leaf, boot_s + day_s));
		CHECK(is_leaf_due(leaf, today_s)); // the usual lifetime applies once the clock is set
	}
}

TEST_CASE("a leaf from a clock that was ahead is renewed at once; a slow clock locks no client out")
{
	const auto of_2036 = leaf_validity(today_s + 10 * year_s);
	CHECK(is_leaf_due(of_2036, today_s));
	CHECK(is_good_at(leaf_validity(today_s, of_2036), today_s));
	const auto good = leaf_validity(today_s);
	const std::int64_t behind_s = today_s - year_s;
	CHECK(is_leaf_due(good, behind_s));
	const auto meanwhile = leaf_validity(behind_s, good);
	CHECK(is_good_at(meanwhile, behind_s));
	CHECK(is_good_at(meanwhile, today_s + 80 * day_s));
	// An unset clock triggers no renewal.
	CHECK_FALSE(is_leaf_due(good, 60));
}

TEST_CASE("a 20-year leaf and a CA with bad dates are due for renewal; a CA without expiry never is")
{
	CHECK(is_leaf_due({today_s - day_s, today_s + 20 * year_s}, today_s));
	CHECK(is_ca_due({-day_s, 20 * year_s}, today_s));
	CHECK(is_ca_due({today_s + year_s, today_s + 21 * year_s}, today_s));
	CHECK_FALSE(is_ca_due({today_s - day_s, today_s + 20 * year_s}, today_s));
	CHECK_FALSE(is_ca_due({-day_s, 20 * year_s}, 60));
	for (const std::int64_t now_s : {std::int64_t{60}, today_s, today_s + 1000 * year_s})
		CHECK_FALSE(is_ca_due(crypto::for_ever, now_s));
}
