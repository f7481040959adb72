// Converts the pinned maps of ABI version 1, and keeps their flows.
#pragma once

#include "base/result.h"

#include <string>

namespace neuwerk::dataplane {

// Version 2 only appends to three maps. Programs and processes of the old version keep their old maps
// until they are replaced. An interrupted conversion is completed by the next call.
[[nodiscard]] Result<> convert_version_1(const std::string &directory);

} // namespace neuwerk::dataplane
