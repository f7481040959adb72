// The output of `audit list`.
#pragma once

#include "client/output.h"

namespace neuwerk::cli {

[[nodiscard]] std::string render_findings(const Json &answer, const Style &style);

} // namespace neuwerk::cli
