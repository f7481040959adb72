// Manages the files that detect and mark a rollback of a member's disk.
//
//   <data directory>/lives      the member's start history; see store/consensus/start_history.h
//   <data directory>/set-back   the raft id that was rolled back, and how that was detected; it exists until
//                               the member has recovered or has a new raft id
//   <run directory>/life        the latest start id since boot; restoring old files does not change it
#pragma once

#include "base/files.h"
#include "store/consensus/start_history.h"

#include <optional>
#include <string>

namespace neuwerk::cluster {

struct RollbackMarker {
	consensus::NodeId raft_id = 0;
	std::string why; // for the operator

	bool operator==(const RollbackMarker &) const = default;
};

// nullopt: there is none, or none that can be read.
[[nodiscard]] std::optional<RollbackMarker> load_rollback_marker(Files &files,
								 const std::string &data_directory);
[[nodiscard]] Result<> save_rollback_marker(Files &files, const std::string &data_directory,
					    const RollbackMarker &found);
[[nodiscard]] Result<> remove_rollback_marker(Files &files, const std::string &data_directory);

// Returns an empty history if there is no file yet. Fails with corrupt for malformed content.
[[nodiscard]] Result<consensus::StartHistory> load_start_history(Files &files,
								 const std::string &data_directory);
[[nodiscard]] Result<> save_start_history(Files &files, const std::string &data_directory,
					  const consensus::StartHistory &lives);

// Call this once the member runs. `path` must be on a file system that a reboot empties.
[[nodiscard]] Result<> remember_in_boot(Files &files, const std::string &data_directory,
					const std::string &path, consensus::NodeId raft_id);
// Call this before a start. It writes the marker if the start history lacks the start id in `path`.
[[nodiscard]] Result<> compare_with_boot(Files &files, const std::string &data_directory,
					 const std::string &path);

} // namespace neuwerk::cluster
