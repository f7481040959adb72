// Sends one request to several members in parallel, and reads their responses.
#pragma once

#include "api/handling/peers.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::api {

inline constexpr std::size_t fan_out_thread_count = 8; // for one request, including the caller's thread

struct MemberAnswer {
	std::string node_id; // UUID
	Result<Response> response;
};

// Returns the ids of the active members besides this node.
[[nodiscard]] std::vector<std::string> other_members(const ClusterState &state);
// Returns a new request with the caller's credentials.
[[nodiscard]] PassedRequest request_as_caller(const Call &call, std::string_view method,
					      std::string_view path);
// Blocks until all have answered. The answers have the order of `node_ids`.
[[nodiscard]] std::vector<MemberAnswer>
ask_members(Cluster &cluster, const std::vector<std::string> &node_ids, const PassedRequest &request);
// Returns "status 500: …" or the reason why there is no response, and "" for status 200.
[[nodiscard]] std::string failure_of(const Result<Response> &response);
// Reads a member's response to the request of a Report.
[[nodiscard]] NodeReport read_report(std::string node_id, const Result<Response> &response);

} // namespace neuwerk::api
