// Suggests a correction for a command line that has another tool's terms, another word order or a typo.
#pragma once

#include "command.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cli {

struct Meant {
	const Command *command;
	std::string
		line; // "neuwerkctl policy get -o json" for `get policies -o json`; a token is not repeated
};
// The command that these words resemble most; nullopt: none does, or several equally.
[[nodiscard]] std::optional<Meant> meant_line(const std::vector<std::string> &arguments);

// The option that `typed` stands for in the command `words` ("" is none): by a typing error, or because
// other programs call it that. With its value where that is known, as in "-o json"; empty: none.
[[nodiscard]] std::string meant_option(std::string_view typed, const std::string &words);

} // namespace neuwerk::cli
