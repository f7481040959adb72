// Describes the cluster and the disk for the readiness checks.
#pragma once

#include "controller/modes/raft/member_clocks.h"

#include <optional>

namespace neuwerk::daemon {

// An empty fault means that the check passes.
struct ClusterHealth {
	std::string cluster, fault;
	std::string certificates, certificate_fault;
	bool certificate_warns = false; // The renewal is overdue.
	ClockHealth clock = {};
	std::uint64_t late_policy = 0; // a revision that other members have and that is overdue here; 0: none
	std::optional<std::size_t> losses_survived = {}; // the failure tolerance; nullopt: not known yet
	std::string loss_warning = {};                   // why the failure tolerance is 0
};

// Describes the disk under paths.state, and the store on it.
struct StorageHealth {
	std::uint64_t free_bytes = 0, total_bytes = 0; // total 0: unknown
	std::uint64_t free_bytes_min = 0;              // Writes are refused below this.
	bool is_slow = false;
	std::string damage; // empty: the store is readable
	bool is_open = true;
	std::string pending_tasks = {}; // the startup tasks that are being retried
};

} // namespace neuwerk::daemon
