// Reads the wall clock. Use it for timestamps and certificates, and use base/clock.h for timeouts.
#pragma once

#include <chrono>
#include <cstdint>

namespace neuwerk {

[[nodiscard]] inline std::int64_t unix_ms()
{
	return std::chrono::duration_cast<std::chrono::milliseconds>(
		       std::chrono::system_clock::now().time_since_epoch())
		.count();
}

} // namespace neuwerk
