// What a restoration would begin from: looked at, and nothing changed. A neuwerkd may run beside it.
#pragma once

#include "base/files.h"
#include "base/mapping.h"
#include "controller/config/config.h"
#include "controller/recovery/backup_archive.h"
#include "store/state/copy.h"

#include <string>

namespace neuwerk::daemon {

// A backup that is whole, and the tokens of this host that open it.
struct OpenedBackup {
	Mapping file;
	Backup backup; // views into `file`
	cluster::BootstrapTokens tokens;
	cluster::RootKey root;
	std::string description; // a line
};
// Fails with what read_backup(), load_bootstrap_tokens() and open_backup() say.
[[nodiscard]] Result<OpenedBackup> open_archive(Files &files, const std::string &archive,
						const std::string &token_path);
[[nodiscard]] Result<std::string> check_archive(Files &files, const std::string &archive,
						const std::string &token_path);

// The key that opens the records of this node, PEM. conflict: it holds none of a cluster.
[[nodiscard]] Result<std::string> key_of_own_records(Files &files, const Config &config);
// "the last entry of this node is of term 7, index 4711"
[[nodiscard]] std::string describe(const state::CopyEnd &end);
// The last entry of this node, from a copy that is thrown away. The copy is made where it leaves the room
// that neuwerkd needs to write, under paths.state or else paths.run; resource_exhausted: nowhere.
[[nodiscard]] Result<std::string> check_own_records(Files &files, const Config &config);

} // namespace neuwerk::daemon
