// A comparison of two policies in words: for `policy diff`, and for what `policy apply` shows first.
#pragma once

#include "client/client.h"

#include <string>

namespace neuwerk::cli {

[[nodiscard]] std::string render_difference(const Json &diff, const Style &style);

// Whether anything changed, be it only a name.
[[nodiscard]] bool is_different(const Json &diff);

// "+ opens …" and "- closes …", with counts: at most preview_line_limit lines.
inline constexpr std::size_t preview_line_limit = 20;
[[nodiscard]] std::string preview_of(const Json &diff);

// What nobody does by the way: "everything that is open is closed; 80 of 120 flows end". Empty: nothing of
// it.
[[nodiscard]] std::string drastic_part_of(const Json &diff);

} // namespace neuwerk::cli
