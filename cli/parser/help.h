// Formats the output of --help and the usage of an error from the table of commands.
#pragma once

#include <string>

namespace neuwerk::cli {

// For both, `words` names a command or a noun, or is empty for neuwerkctl itself.
[[nodiscard]] std::string help_of(const std::string &words);
[[nodiscard]] std::string usage_of(const std::string &words);

} // namespace neuwerk::cli
