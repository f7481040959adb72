// Runs as neuwerk-expiry, a second process of the neuwerkd executable.
//
// It waits for the next expiry. If no neuwerkd runs then, it compiles and activates the policy itself. It
// ends when another policy is active, when the maps are gone, or when nothing is left to expire.
#pragma once

#include <string_view>

namespace neuwerk::daemon {

inline constexpr std::string_view expiry_process_name = "neuwerk-expiry"; // its argv[0]

// Reads an ExpiryJob from the standard input. Returns the exit code.
[[nodiscard]] int run_expiry_process();

} // namespace neuwerk::daemon
