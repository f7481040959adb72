// Keeps reads working without a leader, by accepting the contacted node's possibly stale data with a warning.
#pragma once

#include "client/transport.h"

#include <functional>
#include <memory>
#include <string_view>

namespace neuwerk::cli {

inline constexpr std::string_view old_answer_notice =
	"no leader is reachable: showing this node's local data, which may be stale";

// `warn` is called once, before the first possibly stale response. Without a leader, a leader-only read is
// repeated with ?consistency=local. A write is not repeated.
[[nodiscard]] std::unique_ptr<Transport> old_answers_transport(std::unique_ptr<Transport> way,
							       std::function<void(std::string_view)> warn);

} // namespace neuwerk::cli
