// Collects the support archives of all members.
#pragma once

#include "api/handling/services.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::api {

// A node serves its archive only if this header is "1".
inline constexpr std::string_view sysdump_header = "x-neuwerk-cluster-sysdump-fanout";

// Returns a member's view of its cluster. It is summary/cluster.json in the member's archive, and
// cluster/membership.json in the combined one. `now_ms`: Unix time.
[[nodiscard]] std::string cluster_summary(const ClusterState &state, std::int64_t now_ms);

// Runs on the leader, and combines its archive with those of the other members. It blocks.
[[nodiscard]] Response cluster_sysdump(Services &services, const Call &call,
				       const std::function<Result<std::string>()> &own_archive);

// A gzip archive to be saved as "<name>-20261121T161502Z.tar.gz"; `now_ms`: Unix time.
[[nodiscard]] Response archive_response(std::string archive, std::string_view name, std::int64_t now_ms);

} // namespace neuwerk::api
