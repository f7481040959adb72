// Finds the service account tokens that outlive the user who created them.
#pragma once

#include "store/state/state.h"

namespace neuwerk::daemon {

// Returns one warning for each usable token. The tokens that those accounts have created count too.
[[nodiscard]] std::vector<std::string> created_token_warnings(const state::Store &store,
							      const std::string &sub, std::int64_t now_ms);

} // namespace neuwerk::daemon
