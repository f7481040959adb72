// When the certificates of the HTTPS listener begin and end, and when they are renewed. Pure: no clock, no
// files.
//
// A clock may be wrong: at the first boot without a battery, later too. Hence the CA has no end, and the
// leaf's dates are looked at as long as the server runs.
#pragma once

#include "base/crypto/crypto.h"

#include <cstdint>
#include <optional>

namespace neuwerk::api {

inline constexpr std::int64_t day_s = 86'400;
// Renewed when a third of it is left.
inline constexpr std::int64_t leaf_life_s = 90 * day_s;
// Clients of Apple refuse one that lasts longer than 825 days.
inline constexpr std::int64_t leaf_longest_s = 820 * day_s;
// The clock of a client may be behind.
inline constexpr std::int64_t leaf_backdate_s = 2 * day_s;
// A CA with less than this before it gets new dates.
inline constexpr std::int64_t ca_reserve_s = 825 * day_s;
// A clock before 2025 was never set: nothing is concluded from it.
inline constexpr std::int64_t set_clock_s = 1'735'689'600;

// `before`: of the leaf that it replaces.
[[nodiscard]] crypto::Validity leaf_validity(std::int64_t now_s,
					     const std::optional<crypto::Validity> &before = std::nullopt);
[[nodiscard]] bool is_leaf_due(const crypto::Validity &leaf, std::int64_t now_s);
[[nodiscard]] bool is_ca_due(const crypto::Validity &ca, std::int64_t now_s);

} // namespace neuwerk::api
