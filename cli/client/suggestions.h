// Renders suggested rules and rule hit counts for people.
#pragma once

#include "client/json.h"

namespace neuwerk::cli {

[[nodiscard]] std::string render_suggestions(const Json &answer);
[[nodiscard]] std::string suggested_document(const Json &answer); // byte for byte
// `total` includes the rules that `rules` omits.
[[nodiscard]] std::string render_rule_hits(const Json &rules, std::uint64_t total);

} // namespace neuwerk::cli
