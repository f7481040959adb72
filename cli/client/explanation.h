// Renders the output of `explain` and `dns explain`.
#pragma once

#include "client/output.h"

namespace neuwerk::cli {

[[nodiscard]] bool has_ports(const std::string &protocol);
[[nodiscard]] std::string render_explanation(const Json &question, const Json &answer, const Style &style);
[[nodiscard]] std::string render_name(const Json &answer, const Style &style);
[[nodiscard]] std::string render_grants(const Json &grants, std::string_view none, const Style &style);

} // namespace neuwerk::cli
