// Writes text as a YAML scalar that is read back as the same text.
#pragma once

#include <string>
#include <string_view>

namespace neuwerk::yaml {

// Whether the text needs no quotes as a key or value, as far as the syntax goes. The caller checks that a
// reader would not take it for a number, a boolean or null.
[[nodiscard]] bool is_plain_word(std::string_view text);

// On one line, with control characters escaped.
[[nodiscard]] std::string double_quoted(std::string_view text);

} // namespace neuwerk::yaml
