// Questions go on without a leader: what the node that is asked has is better than nothing, and is marked.
#pragma once

#include "client/transport.h"

#include <functional>
#include <memory>
#include <string_view>

namespace neuwerk::cli {

inline constexpr std::string_view old_answer_notice =
	"no leader is reachable: showing this node's local data, which may be stale";

// `warn` gets the notice once, before the first answer that may be old. A question that only a leader answers
// is asked again as ?consistency=local where there is none; what changes something is not.
[[nodiscard]] std::unique_ptr<Transport> old_answers_transport(std::unique_ptr<Transport> way,
							       std::function<void(std::string_view)> warn);

} // namespace neuwerk::cli
