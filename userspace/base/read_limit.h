// Reads a whole file or pipe into memory, up to a limit.
#pragma once

#include "base/result.h"

#include <cstddef>
#include <string>
#include <string_view>

namespace neuwerk {

// No file that is read whole is nearly this large. It stops a wrong path, such as /dev/zero or a disk image.
inline constexpr std::size_t read_limit_bytes = std::size_t{256} << 20;

// Fails with invalid_argument beyond the limit; a regular file is then not read at all. `name` is for
// messages.
[[nodiscard]] Result<std::string> read_to_end(int fd, std::string_view name,
					      std::size_t limit_bytes = read_limit_bytes);

} // namespace neuwerk
