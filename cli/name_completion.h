// Offers the names of groups, rules and feeds from the appliance to the completion scripts.
#pragma once

#include "session/session.h"

namespace neuwerk::cli {

[[nodiscard]] bool is_from_appliance(Completes completes);

// Implements `neuwerkctl completion SHELL --names`. It reads an unfinished command line from standard input,
// and prints the names that complete its last word. It fails only if no such name belongs there.
[[nodiscard]] Result<> print_appliance_names(const Session &session);

} // namespace neuwerk::cli
