// Writes and reads backup archives. An archive is a standard tar file, and any changed byte makes it invalid.
//
//   manifest.json   format, origin, and size and SHA-256 of the parts after the seal
//   manifest.seal   SHA-256 of manifest and HMAC, and the HMAC of the manifest under the root key
//   root-key.json   the root key, one copy per bootstrap token
//   state.db        the records, as Store::backup_to() copies them
//
// The SHA-256 detects corruption, and the HMAC detects forgery. Decrypting the secrets needs one of the
// tokens. The other data, such as the policy and account names, is not encrypted.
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

struct BackupMetadata {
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

// The bytes of the archive before and after the records.
struct BackupFrame {
	std::string head, tail;
};
[[nodiscard]] BackupFrame frame_backup(const BackupMetadata &facts, const cluster::RootKey &root,
				       const RootKeyCopies &copies, std::string_view records,
				       std::int64_t now_s);

// Views into the archive.
struct Backup {
	BackupMetadata facts;
	std::string_view manifest, seal, records;
	RootKeyCopies copies;
};
// Fails with corrupt for a truncated or altered file, and with invalid_argument for a file that is not a
// backup or has a newer format. The error names the part.
[[nodiscard]] Result<Backup> read_backup(std::string_view archive);
// Fails with forbidden if no token decrypts it (the error names the kids), or if it was written without the
// root key.
[[nodiscard]] Result<cluster::RootKey> open_backup(const Backup &backup,
						   const cluster::BootstrapTokens &tokens);

} // namespace neuwerk::daemon
