// What is different about a request that is passed on because the other node leads: it may be given up, and
// one that took long to arrive may have been; for the adapters of this room only.
#pragma once

#include "cluster/raft/forwarding/forwarding.h"

#include <chrono>
#include <functional>
#include <memory>
#include <string_view>

namespace neuwerk::cluster {

// A request with this header is for whoever leads; one without it is for that very node
// (api/http/placement.h).
inline constexpr std::string_view forwarding_leader_mark = "x-neuwerk-hop";
[[nodiscard]] bool is_for_leader(const ForwardedRequest &request);

// Called with what gives the call up; that may be used from any thread, until what this returns is let go of.
// A call that was given up fails as one whose connection was lost.
using ForwardingWatch = std::function<std::shared_ptr<void>(std::function<void()> give_up)>;
// As forward() of forwarding.h.
[[nodiscard]] Result<ForwardedReply> forward_watched(const std::shared_ptr<grpc::ChannelInterface> &peer,
						     const ForwardedRequest &request, ForwardingTimes times,
						     const ForwardingWatch &watch);

// A request for the leader that took longer than this from the moment at which it was taken until it was
// whole may have been given up and given to the next one: this node stood still, say.
inline constexpr std::chrono::milliseconds forwarding_fresh_limit{250};
// As make_forwarding_service() of forwarding.h. `learn_leader` is called before the handler gets such a
// request; it may block.
[[nodiscard]] std::shared_ptr<grpc::Service>
make_forwarding_service(ForwardingHandler handler,
			std::function<Result<std::string>(const std::string &certificate_pem)> authorise,
			ForwardingTimes times, std::function<void()> learn_leader);

} // namespace neuwerk::cluster
