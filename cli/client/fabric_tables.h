// Renders the output of `fabric list` and `fabric members`.
#pragma once

#include "client/output.h"

namespace neuwerk::cli {

[[nodiscard]] std::string render_fabrics(const Json &plane, const Style &style);
[[nodiscard]] std::string render_fabric_members(const Json &fabrics);

} // namespace neuwerk::cli
