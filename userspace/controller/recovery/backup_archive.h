// A backup as a file: a tar that any tool lists, and that is read back only if every byte is as it was
// written.
//
//   manifest.json   format, what it is of, and size and SHA-256 of the parts after the seal
//   manifest.seal   SHA-256 of manifest and HMAC, and the HMAC of the manifest under the root key
//   root-key.json   the root key, one copy per bootstrap token
//   state.db        the records, as Store::backup_to() copies them
//
// The SHA-256 tells an accident, the HMAC a forger. Without one of the tokens no secret opens; what is no
// secret (policy, names of accounts) can be read by anybody who has the file.
#pragma once

#include "base/result.h"
#include "cluster/pki/pki.h"

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace neuwerk::daemon {

// Raised when an older neuwerkd would read an archive wrongly.
inline constexpr std::int64_t backup_format = 1;

struct BackupFacts {
	std::string created;    // RFC 3339
	std::string version;    // of the neuwerkd that made it
	std::string node_id;    // UUID
	std::string cluster_id; // UUID; empty: of a standalone appliance
	std::uint64_t epoch = 1;
	std::uint64_t index = 0, term = 0; // of the last write in it
	std::string blocks = {};           // JSON; empty: none. Older releases ignore it.
};

// Copies of the root key by kid, as cluster::root_key_for_token() makes them.
using RootKeyCopies = std::map<std::string, std::string>;

// What comes before the records in the file, and behind them.
struct BackupFrame {
	std::string head, tail;
};
[[nodiscard]] BackupFrame frame_backup(const BackupFacts &facts, const cluster::RootKey &root,
				       const RootKeyCopies &copies, std::string_view records,
				       std::int64_t now_s);

// Views into the archive.
struct Backup {
	BackupFacts facts;
	std::string_view manifest, seal, records;
	RootKeyCopies copies;
};
// Fails with corrupt for a file that is torn or altered, with invalid_argument for one that is no backup, or
// of a newer format; `what` names the part.
[[nodiscard]] Result<Backup> read_backup(std::string_view archive);
// Fails with forbidden: no token opens it (their kids are named), or somebody without the root key wrote it.
[[nodiscard]] Result<cluster::RootKey> open_backup(const Backup &backup,
						   const cluster::BootstrapTokens &tokens);

} // namespace neuwerk::daemon
