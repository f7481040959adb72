// Compiles tcpdump expressions for bpf/path/filter.h.
#pragma once

#include "abi/capture.h"
#include "base/result.h"

#include <string>

namespace neuwerk::capture {

inline constexpr std::size_t expression_limit_bytes = 2048;

// An empty expression matches every packet. A hostname in it is resolved, which may block.
[[nodiscard]] Result<nw_filter> compile_filter(const std::string &expression);

} // namespace neuwerk::capture
