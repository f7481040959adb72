// A tar.gz in memory.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::observe {

struct ArchiveEntry {
	std::string path; // relative, '/' between parts
	std::string content;
};

// POSIX ustar with pax headers where needed, mode 0600, owned by root; `time_s` is Unix time.
[[nodiscard]] Result<std::string> tar_gz(const std::vector<ArchiveEntry> &entries, std::int64_t time_s);

} // namespace neuwerk::observe
