// Parses a command line into a command with its values, or into help, the version or a usage error.
#pragma once

#include "command.h"

#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cli {

struct Order {
	const Command *command;
	Words words;
};

struct Parsed {
	std::optional<Order> order;
	std::string answer;      // without a command: the output of --help or --version
	std::string usage_error; // without a command: the error, followed by the usage
};

// `arguments` excludes the program name. The forms `help WORDS`, `version` and `-f FILE` are accepted too.
[[nodiscard]] Parsed parse_command_line(const std::vector<std::string> &arguments);

} // namespace neuwerk::cli
