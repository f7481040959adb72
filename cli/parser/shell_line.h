// Splits an unfinished line of bash, zsh or fish into words without running any of it, and quotes for bash.
#pragma once

#include "client/client.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cli {

struct ShellSyntax {
	bool is_fish = false;         // In fish, a backslash also escapes inside single quotes.
	std::string word_breaks = {}; // $COMP_WORDBREAKS of bash
	Variable variable = {};       // expands ~/, $NAME and ${NAME}; what it does not know stays text
};

struct ShellLine {
	std::vector<std::string> words{""}; // without quoting; the last is unfinished, and may be empty
	char open_quote = 0;                // the quote that the line leaves open
	// bash replaces only the text after an open quote or a word break. It keeps this much of the last
	// word.
	std::size_t kept_bytes = 0;
};

[[nodiscard]] ShellLine split_shell_line(std::string_view line, const ShellSyntax &syntax);

// Returns what bash must insert after `open_quote` (or 0) so that `word` stays literal text.
[[nodiscard]] std::string quote_for_bash(std::string_view word, char open_quote);

} // namespace neuwerk::cli
