// Finds the lines of rules, and of the errors and warnings about a policy document.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace neuwerk::suggest {

// Lines and columns count from 1, and 0 means unknown. Columns count bytes.
struct Diagnostic {
	bool is_error;
	std::string message; // of policy validation
	std::string path = {};
	std::size_t line = 0, column = 0;
};

// Fills in the path, line and column of each diagnostic.
void locate(std::string_view document, std::vector<Diagnostic> &diagnostics);

class RuleLines {
public:
	explicit RuleLines(std::string_view document);

	// A rule behind an alias gets the line of its group.
	[[nodiscard]] std::size_t of(std::size_t group, std::size_t rule) const;
	[[nodiscard]] std::size_t of_inbound(std::size_t rule) const;

private:
	std::unordered_map<std::string, std::uint32_t> by_path_;
};

} // namespace neuwerk::suggest
