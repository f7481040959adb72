// The marker of a member whose disk was set back to an older state, and what the running system knows of it.
//
//   <data directory>/lives      every start of this member, store/consensus/lives.h
//   <data directory>/set-back   which raft id has forgotten, and how that came out; there until its voice
//   counts again,
//                               or it is another one
//   <run directory>/life        the newest start since the machine booted: a copy of old files does not
//   change it
#pragma once

#include "base/files.h"
#include "store/consensus/lives.h"

#include <optional>
#include <string>

namespace neuwerk::cluster {

struct SetBack {
	consensus::NodeId raft_id = 0;
	std::string why; // in words

	bool operator==(const SetBack &) const = default;
};

// nullopt: there is none, or none that can be read.
[[nodiscard]] std::optional<SetBack> load_set_back(Files &files, const std::string &data_directory);
[[nodiscard]] Result<> save_set_back(Files &files, const std::string &data_directory, const SetBack &found);
[[nodiscard]] Result<> remove_set_back(Files &files, const std::string &data_directory);

// Empty where there are none yet; fails with corrupt for what nobody wrote.
[[nodiscard]] Result<consensus::Lives> load_lives(Files &files, const std::string &data_directory);
[[nodiscard]] Result<> save_lives(Files &files, const std::string &data_directory,
				  const consensus::Lives &lives);

// `path`: on a file system that a reboot empties. Once a member runs:
[[nodiscard]] Result<> remember_in_boot(Files &files, const std::string &data_directory,
					const std::string &path, consensus::NodeId raft_id);
// Before its next start: marks it where its disk does not know what was remembered.
[[nodiscard]] Result<> compare_with_boot(Files &files, const std::string &data_directory,
					 const std::string &path);

} // namespace neuwerk::cluster
