// Inspects the source of a restore without changing it. neuwerkd may be running.
#pragma once

#include "base/files.h"
#include "base/mapping.h"
#include "controller/config/config.h"
#include "controller/recovery/backup_archive.h"
#include "store/state/copy.h"

#include <string>

namespace neuwerk::daemon {

// A verified backup, and this host's tokens that decrypt it.
struct OpenedBackup {
	Mapping file;
	Backup backup; // views into `file`
	cluster::BootstrapTokens tokens;
	cluster::RootKey root;
	std::string description; // a line
};
// Fails with the errors of read_backup(), load_bootstrap_tokens() and open_backup().
[[nodiscard]] Result<OpenedBackup> open_archive(Files &files, const std::string &archive,
						const std::string &token_path);
[[nodiscard]] Result<std::string> check_archive(Files &files, const std::string &archive,
						const std::string &token_path);

// Returns the PEM key that decrypts this node's records. Fails with conflict without a cluster's records.
[[nodiscard]] Result<std::string> key_of_own_records(Files &files, const Config &config);
// "the last entry of this node is of term 7, index 4711"
[[nodiscard]] std::string describe(const state::CopyEnd &end);
// Describes this node's last entry, using a temporary copy of the store under paths.state or else paths.run.
// The copy must leave neuwerkd enough space to write. Fails with resource_exhausted if neither has that.
[[nodiscard]] Result<std::string> check_own_records(Files &files, const Config &config);

} // namespace neuwerk::daemon
