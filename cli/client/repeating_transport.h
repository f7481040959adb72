// Retries a write whose outcome is unknown or that has to wait. An Idempotency-Key ensures that it takes
// effect once.
#pragma once

#include "client/transport.h"

#include <chrono>
#include <functional>
#include <memory>

namespace neuwerk::cli {

// A dead leader is replaced within a second or two.
inline constexpr int send_limit_count = 6;
inline constexpr std::chrono::seconds repeat_pause{1};

// The retries end when `pause` returns false.
[[nodiscard]] std::unique_ptr<Transport> repeating_transport(std::unique_ptr<Transport> way,
							     std::function<bool(std::chrono::seconds)> pause);

} // namespace neuwerk::cli
