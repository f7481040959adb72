// Suggests the next step when an appliance is unreachable or refuses a request.
#pragma once

#include "client/transport.h"

#include <cstdint>
#include <string>

namespace neuwerk::cli {

// Returns text to append to the error message, or "". World describes `has_neuwerkd`.
[[nodiscard]] std::string advice_on(const Error &error, const Target &asked, std::int64_t now_s,
				    bool has_neuwerkd = true);

} // namespace neuwerk::cli
