// The archive of every node for support, spec/http-api §8.
#pragma once

#include "api/handling/services.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::api {

// Without it a node gives its archive to nobody: "1".
inline constexpr std::string_view sysdump_header = "x-neuwerk-cluster-sysdump-fanout";

// What a member says of its cluster, under the names of §8: summary/cluster.json in its own archive,
// cluster/membership.json in the one of all. `now_ms`: Unix time.
[[nodiscard]] std::string cluster_summary(const ClusterState &state, std::int64_t now_ms);

// On the leader: its own archive and those that the others answer, in one. Blocks.
[[nodiscard]] Response cluster_sysdump(Services &services, const Call &call,
				       const std::function<Result<std::string>()> &own_archive);

// A gzip archive to be saved as "<name>-20261121T161502Z.tar.gz"; `now_ms`: Unix time.
[[nodiscard]] Response archive_response(std::string archive, std::string_view name, std::int64_t now_ms);

} // namespace neuwerk::api
