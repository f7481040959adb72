// Remembers when a node was upgraded to a release that changes its traffic, so that `status` can warn.
#pragma once

#include "base/address.h"
#include "base/files.h"
#include "base/text.h"

#include <functional>

namespace neuwerk::daemon {

// Returns the Unix time in the file at `path`, or 0 if the node began with that release. The first call
// stores the time. If that fails, the next start warns again.
[[nodiscard]] inline std::int64_t upgrade_time_s(Files &files, const std::string &path, std::int64_t now_s,
						 const std::function<bool()> &has_run_before)
{
	if (const auto stored = files.read(path))
		return static_cast<std::int64_t>(
			parse_number(stored->substr(0, stored->find('\n')), UINT32_MAX).value_or(0));
	const std::int64_t time_s = has_run_before() ? now_s : 0;
	(void)write_whole(files, path, text(time_s, '\n'));
	return time_s;
}

} // namespace neuwerk::daemon
