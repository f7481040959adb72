// Reads hostnames and entries of match.hosts as people write them.
#pragma once

#include "base/result.h"

#include <string>
#include <string_view>

namespace neuwerk::hosts {

// Both return lower-case ASCII without a final dot. An error suggests what was probably meant.
[[nodiscard]] Result<std::string> parse_entry(std::string_view written);
[[nodiscard]] Result<std::string> parse_name(std::string_view written); // without wildcards

// False for an address, also for a mistyped one.
[[nodiscard]] bool looks_like_name(std::string_view written);

// Checks whether a parsed entry covers the domains of unrelated owners. Returns a warning or the empty
// string. The Public Suffix List changes, so a stored policy must not depend on this check.
[[nodiscard]] Result<std::string> check_scope(const std::string &entry);

// Returns the domain that the owner of a parsed entry has registered, or the empty string.
[[nodiscard]] std::string registrable_domain(std::string_view entry);

} // namespace neuwerk::hosts
