// Detects that the disk of a member was rolled back, for example to a VM snapshot.
//
// The run directory records the newest start since the boot. A disk that lacks this start gets a marker file.
// A peer can also cause the marker at any time, and neuwerkd then restarts. cluster/raft/member_recovery.cpp
// recovers.
#pragma once

#include "cluster/raft/rollback_marker.h"
#include "controller/component/context.h"
#include "controller/config/config.h"

namespace neuwerk::daemon {

class RollbackMonitor {
public:
	explicit RollbackMonitor(Context &context); // Construct it before the store opens.

	// A sole voter may have been rolled back to a time when it had no peers. After a boot, this waits
	// until such peers have had time to object.
	void wait_for_former_peers();
	void record_start(consensus::NodeId raft_id);
	[[nodiscard]] std::optional<cluster::RollbackMarker> marker() const; // safe from every thread

private:
	void poll();

	Context &context_;
	const std::string directory_, boot_record_path_;
	mutable std::mutex mutex_;
	std::optional<cluster::RollbackMarker> marker_;
};

} // namespace neuwerk::daemon
