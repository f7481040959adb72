// Converts join requests, replies and refusals to and from gRPC. This header is private to the module.
#pragma once

#include "cluster/enrolment/join_server.h"

#include "neuwerk/v1/join.pb.h"

#include <grpcpp/support/status.h>

namespace neuwerk::cluster {

// The leader sets this trailer when it refuses the member that forwarded a join, and not the joining node.
inline constexpr const char *forwarder_refused_trailer = "x-forwarder-refused";

// The largest message that a listener reads. A request needs a tenth of it.
inline constexpr int join_message_limit_bytes = 65'536;

[[nodiscard]] JoinRequest request_of(const v1::JoinRequest &message);
[[nodiscard]] v1::JoinRequest message_of(const JoinRequest &request);
void fill(v1::JoinReply &message, const JoinReply &reply);

[[nodiscard]] grpc::Status status_of(const JoinRefusal &refusal);
// Converts the result of a call. gRPC's own connection errors become unavailable.
[[nodiscard]] JoinAnswer answer_of(const grpc::Status &status, const v1::JoinReply &message);

} // namespace neuwerk::cluster
