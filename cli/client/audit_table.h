// Renders the output of `audit list`.
#pragma once

#include "client/output.h"

namespace neuwerk::cli {

[[nodiscard]] std::string samples_of(const Json &list); // the first one, and how many follow
[[nodiscard]] std::string render_findings(const Json &answer, const Style &style);

} // namespace neuwerk::cli
