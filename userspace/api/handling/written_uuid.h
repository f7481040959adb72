// Parses a UUID in the forms that a request may use.
#pragma once

#include "base/spelling.h"

#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::api {

// Accepts a UUID with hyphens, as 32 hex digits, in braces, or as urn:uuid:, in any letter case. Returns it
// in lower case with hyphens, or nullopt if it is invalid.
[[nodiscard]] std::optional<std::string> parse_uuid(std::string_view text);

} // namespace neuwerk::api
