// Records come back: from a backup, or from what the last node of a lost cluster still holds. Files only; no
// neuwerkd may run.
//
//   read and check everything ─► make all of it ready beside its place ─► let it take its place, together
//
// Whatever is refused has changed nothing. A crash leaves what was there before, or what is restored: once
// that is decided, the next start of neuwerkd finishes it (replacement.h).
#pragma once

#include "base/files.h"
#include "controller/config/config.h"

#include <cstdint>
#include <string>

namespace neuwerk::daemon {

struct Restoration {
	std::string archive;     // path; empty: from this node's own records
	bool set_aside = false;  // what this node has is renamed, never deleted; otherwise it refuses
	bool only_check = false; // see restore_check.h: changes nothing, and a neuwerkd may run
};

// What was done, or found, for people. Fails with conflict where this node has records or the configuration
// is for another kind of node, and with what read_backup() and open_backup() say.
[[nodiscard]] Result<std::string> restore(Files &files, const Config &config, const Restoration &wanted,
					  std::int64_t now_ms);

// restore() leaves the blocks of a backup in this file, and the next start imports and removes it.
[[nodiscard]] std::string restored_blocks_path(const Config &config);

// `neuwerkd restore --check`, beside a neuwerkd that runs, too; a backup needs no configuration where `flags`
// name the token file. Returns an exit code and prints what it found.
[[nodiscard]] int check_restoration(const std::string &config_path, const ClusterFlags &flags,
				    ConfigSections sections, const Restoration &wanted);

// Finishes a restoration that was cut off; neuwerkd must not use the files yet. Corrupt: it cannot be, and
// what is there may not fit together.
[[nodiscard]] Result<> check_restored(const Config &config);

} // namespace neuwerk::daemon
