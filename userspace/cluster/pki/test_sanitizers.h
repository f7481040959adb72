// Detects the sanitizers under which some tests cannot give a valid result.
#pragma once

namespace neuwerk::cluster::testing {

// gRPC is not built with TSan, which therefore does not see the order that gRPC keeps between its threads.
#ifdef NW_TSAN
inline constexpr bool is_under_tsan = true;
#else
inline constexpr bool is_under_tsan = false;
#endif

} // namespace neuwerk::cluster::testing
