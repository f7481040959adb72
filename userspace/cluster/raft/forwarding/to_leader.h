// Extends forwarding for requests to the leader. The sender may cancel such a request, so one that arrives
// late may already be cancelled. Only the forwarding adapters include this header.
#pragma once

#include "cluster/raft/forwarding/forwarding.h"

#include <chrono>
#include <functional>
#include <memory>
#include <string_view>

namespace neuwerk::cluster {

// A request with this header is for the current leader. Without it, it is for the addressed node
// (api/http/placement.h).
inline constexpr std::string_view forwarding_leader_mark = "x-neuwerk-hop";
[[nodiscard]] bool is_for_leader(const ForwardedRequest &request);

// Receives a function that cancels the call. Any thread may use it until the returned handle is released. A
// cancelled call fails like one whose connection was lost.
using ForwardingWatch = std::function<std::shared_ptr<void>(std::function<void()> give_up)>;
// As forward() of forwarding.h.
[[nodiscard]] Result<ForwardedReply> forward_watched(const std::shared_ptr<grpc::ChannelInterface> &peer,
						     const ForwardedRequest &request, ForwardingTimes times,
						     const ForwardingWatch &watch);

// If a request for the leader takes longer than this from acknowledgement to its last chunk, it may have been
// cancelled and sent to the next leader. That happens when this node is paused, for example.
inline constexpr std::chrono::milliseconds forwarding_fresh_limit{250};
// As make_forwarding_service() of forwarding.h. `learn_leader` is called before the handler gets such a
// request; it may block.
[[nodiscard]] std::shared_ptr<grpc::Service>
make_forwarding_service(ForwardingHandler handler,
			std::function<Result<std::string>(const std::string &certificate_pem)> authorise,
			ForwardingTimes times, std::function<void()> learn_leader);

} // namespace neuwerk::cluster
