// Computes the validity periods and renewal times of the HTTPS certificates. It reads no clock and no file.
//
// The clock can be wrong at any time, for example at the first boot without a battery. The CA therefore never
// expires, and the server checks the leaf's dates periodically.
#pragma once

#include "base/crypto/crypto.h"

#include <cstdint>
#include <optional>

namespace neuwerk::api {

inline constexpr std::int64_t day_s = 86'400;
// A leaf is renewed when a third of its lifetime is left.
inline constexpr std::int64_t leaf_lifetime_s = 90 * day_s;
// Apple clients refuse a leaf that is valid for more than 825 days.
inline constexpr std::int64_t leaf_longest_s = 820 * day_s;
// The clock of a client may be behind.
inline constexpr std::int64_t leaf_backdate_s = 2 * day_s;
// A CA with less remaining validity is reissued.
inline constexpr std::int64_t ca_reserve_s = 825 * day_s;
// A clock before 2025 was never set, so it is not trusted.
inline constexpr std::int64_t set_clock_s = 1'735'689'600;

// `before` is the validity of the leaf that is being replaced.
[[nodiscard]] crypto::Validity leaf_validity(std::int64_t now_s,
					     const std::optional<crypto::Validity> &before = std::nullopt);
[[nodiscard]] bool is_leaf_due(const crypto::Validity &leaf, std::int64_t now_s);
[[nodiscard]] bool is_ca_due(const crypto::Validity &ca, std::int64_t now_s);

} // namespace neuwerk::api
