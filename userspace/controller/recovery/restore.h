// Restores the store from a backup, or from the last surviving node of a cluster. It works only on files, and
// neuwerkd must not be running.
//
//   read and check everything ─► stage the new files ─► replace the old files atomically
//
// A refused restore changes nothing. A crash leaves either the old state or the restored one. Once the plan
// is written, the next start of neuwerkd completes it (replacement.h).
#pragma once

#include "base/files.h"
#include "controller/config/config.h"

#include <cstdint>
#include <string>

namespace neuwerk::daemon {

struct Restoration {
	std::string archive;     // path; empty: from this node's own records
	bool set_aside = false;  // renames an existing store; without it, such a store is an error
	bool only_check = false; // see restore_check.h: changes nothing, and a neuwerkd may run
};

// Returns a report for the operator. Fails with conflict if this node has records or is configured as another
// kind of node, and with the errors of read_backup() and open_backup().
[[nodiscard]] Result<std::string> restore(Files &files, const Config &config, const Restoration &wanted,
					  std::int64_t now_ms);

// restore() leaves the blocks of a backup in this file, and the next start imports and removes it.
[[nodiscard]] std::string restored_blocks_path(const Config &config);

// Implements `neuwerkd restore --check`, which also works while neuwerkd runs. Checking a backup needs no
// configuration if `flags` name the token file. Prints the result and returns an exit code.
[[nodiscard]] int check_restoration(const std::string &config_path, const ClusterFlags &flags,
				    ConfigSections sections, const Restoration &wanted);

// Completes an interrupted restore. Call it before neuwerkd uses the files. Fails with corrupt if that is
// impossible; the files may then be inconsistent.
[[nodiscard]] Result<> check_restored(const Config &config);

} // namespace neuwerk::daemon
