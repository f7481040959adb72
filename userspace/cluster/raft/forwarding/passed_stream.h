// The rest of a reply whose head said that events follow; for the adapters of this room only.
#pragma once

#include "cluster/raft/forwarding/forwarding.h"

#include <chrono>
#include <memory>

namespace neuwerk::cluster {

class ForwardingExchange;

// `exchange` has read the head. Ends when the peer says so, is silent for `silence`, or is gone.
[[nodiscard]] std::shared_ptr<ForwardedStream> pass_stream_on(std::unique_ptr<ForwardingExchange> exchange,
							      std::chrono::milliseconds silence);

} // namespace neuwerk::cluster
