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

// Rewrites a scalar of JSON so that it means the same in both versions of YAML.
[[nodiscard]] std::string from_json(std::string_view scalar);

} // namespace neuwerk::yaml
