// Patterns of the policy language: RE2's dialect, searched, not anchored.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

// Memory that one compiled pattern may take.
inline constexpr int regex_limit_bytes = 8 << 20;

enum class Case { sensitive, insensitive };

// "" when the pattern compiles, else why not.
[[nodiscard]] std::string problem_of_regex(std::string_view pattern, Case letters);

// One pattern that compiles. Safe from every thread.
class Pattern {
public:
	Pattern(std::string_view pattern, Case letters);
	[[nodiscard]] bool is_found_in(std::string_view text) const;

private:
	struct Compiled;
	std::shared_ptr<const Compiled> compiled_;
};

// Many patterns that compile, asked at once about a name in lower case. Safe from every thread.
class NamePatterns {
public:
	explicit NamePatterns(const std::vector<std::string> &patterns);
	[[nodiscard]] std::vector<std::uint32_t> matches(std::string_view name) const; // ascending

private:
	struct Tables;
	std::shared_ptr<const Tables> tables_; // null: there is no pattern
};

} // namespace neuwerk::policy
