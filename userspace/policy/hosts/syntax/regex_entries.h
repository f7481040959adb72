// Translates the common forms of a dns_hostname pattern into entries of match.hosts.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::hosts {

// All members keep their defaults if the pattern is too complex.
struct RegexEntries {
	std::vector<std::string> entries; // what the author probably meant; not validated
	bool is_exact = false;            // The entries match the same names as the pattern.
	std::string unintended;           // a name that only the pattern matches; may be empty
	bool matches_no_name = false;
};
[[nodiscard]] RegexEntries entries_of_regex(std::string_view pattern);

} // namespace neuwerk::hosts
