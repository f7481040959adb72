// Compresses and decompresses byte strings with zstd.
#pragma once

#include "base/result.h"

#include <string>
#include <string_view>

namespace neuwerk::zstd {

enum class Level {
	fast = 1,     // A database page of JSON shrinks to a fifth at 500 MB/s.
	standard = 3, // A policy shrinks to a tenth at 300 MB/s.
};

// Returns one frame, which may be longer than the input.
[[nodiscard]] std::string compress(std::string_view bytes, Level level);

// Fails with corrupt unless the result has exactly `size_bytes`. The caller must bound that size.
[[nodiscard]] Result<std::string> decompress(std::string_view frame, std::size_t size_bytes);

// Takes the size from the frame. Fails with corrupt, before allocating, if it is missing or above the limit.
[[nodiscard]] Result<std::string> decompress_at_most(std::string_view frame, std::size_t limit_bytes);

} // namespace neuwerk::zstd
