// Sends one join request to one address over gRPC, for a joiner or a forwarding follower.
#pragma once

#include "cluster/enrolment/join_server.h"

#include <chrono>
#include <memory>
#include <string>

namespace grpc {
class ChannelInterface;
} // namespace grpc

namespace neuwerk::cluster {

inline constexpr std::chrono::milliseconds join_connect_timeout{3000};
inline constexpr std::chrono::milliseconds join_call_timeout{5000};

// Calls the join listener at `address`: "192.0.2.7:9601" or a resolvable name. Blocks for at most the sum of
// both timeouts. Returns unavailable if the connection fails or the reply is late.
[[nodiscard]] JoinAnswer call_join(const std::string &address, const JoinRequest &request);

// Calls the leader over its mTLS channel, within join_call_timeout.
[[nodiscard]] JoinAnswer forward_join(const std::shared_ptr<grpc::ChannelInterface> &leader,
				      const JoinRequest &request, const std::string &source);

} // namespace neuwerk::cluster
