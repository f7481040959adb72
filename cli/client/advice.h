// What to do next when an appliance did not answer, or would not.
#pragma once

#include "client/transport.h"

#include <cstdint>
#include <string>

namespace neuwerk::cli {

// For the end of the error's line; empty: the error says it all. `has_neuwerkd`: see World.
[[nodiscard]] std::string advice_on(const Error &error, const Target &asked, std::int64_t now_s,
				    bool has_neuwerkd = true);

} // namespace neuwerk::cli
