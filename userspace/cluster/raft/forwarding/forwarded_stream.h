// Receives the events of a streaming reply. This header is private to the module.
#pragma once

#include "cluster/raft/forwarding/forwarding.h"

#include <chrono>
#include <memory>

namespace neuwerk::cluster {

class ForwardingExchange;

// `exchange` has read the head. The stream ends when the peer closes it, is silent for `silence`, or
// disconnects.
[[nodiscard]] std::shared_ptr<ForwardedStream> pass_stream_on(std::unique_ptr<ForwardingExchange> exchange,
							      std::chrono::milliseconds silence);

} // namespace neuwerk::cluster
