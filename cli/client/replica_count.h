// Reports how many members of a leaderless cluster have a write, and implements --wait for them.
#pragma once

#include "client/json.h"
#include "client/transport.h"

#include <memory>

namespace neuwerk::cli {

// Of the last write. Both are empty outside a leaderless cluster.
struct ReplicaCount {
	std::string summary; // "2 of 3 members have the write"
	std::vector<std::string> pending;
};

// `count` must outlive the transport.
[[nodiscard]] std::unique_ptr<Transport> replica_count_transport(std::unique_ptr<Transport> inner,
								 bool waits_for_all, ReplicaCount &count);
// Returns the line of `cluster info` for its member `records`, or nothing.
[[nodiscard]] std::string records_line(const Json &records);

} // namespace neuwerk::cli
