// Unpacks a list that is published as a compressed file.
#pragma once

#include "base/result.h"

#include <string_view>

namespace neuwerk::feeds {

[[nodiscard]] bool is_packed(std::string_view bytes);
// Fails with invalid_argument unless there is exactly one file of at most `limit_bytes`.
[[nodiscard]] Result<std::string> unpack(std::string_view bytes, std::size_t limit_bytes);

} // namespace neuwerk::feeds
