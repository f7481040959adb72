// Merges the lines of two texts that have the same base, to keep the comments and the layout of both.
#pragma once

#include "policy/merge/sides.h"

#include <functional>
#include <string>

namespace neuwerk::policy {

struct MergedLines {
	std::string text;
	bool is_accepted;
};

// Lines know nothing of the policy, so `accepts` must compare the text with the merged document. Where both
// sides insert at one place, it gets both orders. Where their changes overlap, it gets each of them. The
// text has the line breaks of mine.
[[nodiscard]] MergedLines merge_lines(const ThreeWay<std::string_view> &texts,
				      const std::function<bool(const std::string &)> &accepts);

} // namespace neuwerk::policy
