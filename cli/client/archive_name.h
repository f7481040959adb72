// Generates the default file name of an archive.
#pragma once

#include "base/text.h"
#include "base/timestamps.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::cli {

// `now_s`: Unix time.
[[nodiscard]] inline std::string archive_name(std::string_view prefix, std::int64_t now_s,
					      std::string_view suffix)
{
	return text(prefix, format_basic_time(now_s), suffix);
}

} // namespace neuwerk::cli
