// Computes certificate dates that tolerate a wrong clock.
#include "api/certificates/tls_dates.h"

#include <algorithm>

namespace neuwerk::api {

// 1. The clock was never set: the leaf starts at the earliest possible time, and lasts as long as clients
//    allow. Their clocks are assumed to be right.
// 2. The old leaf is not valid yet: either the clock was ahead then, or it is behind now. The new leaf covers
//    both cases, from now until the old one would expire.
// 3. Otherwise the leaf gets the usual lifetime.
crypto::Validity leaf_validity(std::int64_t now_s, const std::optional<crypto::Validity> &before)
{
	const std::int64_t from_s = std::max(now_s, set_clock_s) - leaf_backdate_s;
	if (now_s < set_clock_s)
		return {from_s, from_s + leaf_longest_s};
	const std::int64_t until_s = now_s + leaf_lifetime_s;
	if (before && before->from_s > now_s)
		return {from_s, std::clamp(before->until_s, until_s, from_s + leaf_longest_s)};
	return {from_s, until_s};
}

bool is_leaf_due(const crypto::Validity &leaf, std::int64_t now_s)
{
	const std::int64_t lifetime_s = leaf.until_s - leaf.from_s;
	return now_s >= set_clock_s &&
	       (now_s < leaf.from_s || now_s >= leaf.until_s - lifetime_s / 3 || lifetime_s > leaf_longest_s);
}

bool is_ca_due(const crypto::Validity &ca, std::int64_t now_s)
{
	return now_s >= set_clock_s && (now_s < ca.from_s || now_s >= ca.until_s - ca_reserve_s);
}

} // namespace neuwerk::api
