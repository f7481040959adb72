// Applies the section `gateway_defaults`, which `cluster member-config` prints for a new member. It can be
// appended to any file, because it repeats no top-level key.
#pragma once

#include "base/yaml/tree.h"

namespace neuwerk::daemon {

inline constexpr std::string_view gateway_defaults_key = "gateway_defaults";

// Returns the file with those keys of the section that it lacks. The entries of `host_services` are added to
// its own. A file without data ports stays as it is.
[[nodiscard]] yaml::ValuePointer with_gateway_defaults(const yaml::ValuePointer &file);

} // namespace neuwerk::daemon
