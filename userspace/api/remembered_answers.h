// A write that a client repeats under its Idempotency-Key happens once, also when the leader that did it is
// gone.
//
//   remembered? ─ the same request ─► the answer of then
//               ─ another one ──────► 422
//               ─ no ─► handle; what it writes is held back ─► one transaction: the writes and the answer
//
// What is written by another thread (the policy) cannot be held back: it is remembered right after it. In
// between the policy knows its own request by request_name().
#pragma once

#include "api/handling/services.h"

#include <cstddef>
#include <cstdint>
#include <string>

namespace neuwerk::api {

inline constexpr std::size_t idempotency_key_limit_bytes = 255;
// So many answers are remembered at most, the newest, each for answer_memory_ms.
inline constexpr std::size_t answer_memory_count = 16'384;
inline constexpr std::size_t answer_memory_bytes = std::size_t{16} << 20; // sealed
// Of one answer that was remembered after its write; a longer one is made anew.
inline constexpr std::size_t late_answer_limit_bytes = std::size_t{64} << 10;
// Answers between two looks at what is to be forgotten.
inline constexpr std::size_t forget_period_count = 256;

inline constexpr const char *repeated_header = "x-neuwerk-repeated";

// Of all routes that change records. `services` outlives the routes.
void remember_answers(Routes &routes, Services &services);

// Who asks for what under which key: the same for a repetition, and for nothing else. Empty: without a key.
[[nodiscard]] std::string request_name(const Call &call);

} // namespace neuwerk::api
