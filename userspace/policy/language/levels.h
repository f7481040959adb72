// Names the feature level that a cluster needs for a key or value of a policy. language.cpp has the table.
#pragma once

#include "policy/language/language.h"

namespace neuwerk::policy {

struct KeyLevel {
	unsigned level;
	Kind object;                 // none: any
	std::string_view key, value; // The value is empty for any, or "[]" for a list.
};
[[nodiscard]] std::span<const KeyLevel> key_levels(); // in the order in which they are checked

} // namespace neuwerk::policy
