// Findings among themselves: how two become one, and how one is stored.
#pragma once

#include "telemetry/findings/observe.h"

#include <string>
#include <string_view>

namespace neuwerk::observe {

inline constexpr std::size_t source_sample_count = 8, port_sample_count = 32;
// A finding keeps few requests of one family, so that a busy directory hides no other request.
inline constexpr std::size_t request_sample_count = 32, family_sample_count = 4;

// Returns the method and up to two directories, such as "GET /v1/orders/". A path without a directory is a
// family of its own.
[[nodiscard]] std::string_view family_of(std::string_view request);

// Lower case, without trailing dots: how §5.8 compares texts.
[[nodiscard]] std::string folded(std::string_view text);

// Both have the same key. Counts add up, times span both; rule, revision, enforced_since and audited are the
// later one's.
void merge(Finding &into, const Finding &from);

// Applies every filter of a query to a finding that is not in audit.db.
[[nodiscard]] bool matches(const Finding &finding, const FindingQuery &query);

[[nodiscard]] std::string to_json(const Finding &finding);
// Fails with corrupt: not what to_json writes.
[[nodiscard]] Result<Finding> finding_of_json(std::string_view json);

} // namespace neuwerk::observe
