// Writes text as a YAML scalar that is read back as the same text.
#pragma once

#include <string>
#include <string_view>

namespace neuwerk::yaml {

// Whether the text needs no quotes as a key or value, also for a reader of YAML 1.1 such as PyYAML. The
// caller checks that it is no number of YAML 1.2.
[[nodiscard]] bool is_plain_word(std::string_view text);

// On one line, with control characters escaped.
[[nodiscard]] std::string double_quoted(std::string_view text);

// Adds the colon to the written key of a block mapping. A long key takes two lines.
[[nodiscard]] std::string with_colon(std::string_view key, std::size_t indent);

// Turns a number of JSON into one of both YAML versions. YAML 1.1 reads 1e3 as text.
[[nodiscard]] std::string number(std::string json);

} // namespace neuwerk::yaml
