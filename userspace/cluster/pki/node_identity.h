// Who this machine is: its UUID, its incarnation and its TLS files, kept so that no two nodes and no two
// lives of one node are ever taken for one another (§3.3).
#pragma once

#include "base/files.h"
#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

// Text UUID v4, blanks around it ignored. A missing file is made (mode 0600, with its directories). Fails
// with invalid_argument, "invalid node id: …", for any other content: it is never overwritten.
[[nodiscard]] Result<std::string> load_or_create_node_id(Files &files, const std::string &path);

// Which life of the node's store this is: a random number beside the store, so that a wiped node becomes
// another Raft member and its forgotten votes cannot be cast again. Same errors as above.
[[nodiscard]] Result<std::uint64_t> load_or_create_incarnation(Files &files, const std::string &path);
// For a store that is begun anew beside an old number.
[[nodiscard]] Result<std::uint64_t> begin_incarnation(Files &files, const std::string &path);

// The first 8 bytes (big-endian) of SHA-256(cluster id, 16 bytes | node UUID, 16 bytes | incarnation, 8 bytes
// big-endian); never 0. Both ids are canonical UUID text. The leader checks that it is unique.
[[nodiscard]] std::uint64_t raft_id_of(std::string_view cluster_id, std::string_view node_id,
				       std::uint64_t incarnation);
// tls/ of the cluster's data directory.
struct TlsFiles {
	std::string key_pem;         // node.key, 0600
	std::string certificate_pem; // node.crt, 0644
	std::string ca_pem;          // ca.crt, 0644
};
// Each file is whole or old; the certificate comes last, so that one that is there has its key and its CA.
[[nodiscard]] Result<> save_tls(Files &files, const std::string &directory, const TlsFiles &tls);
// nullopt: not all three are there. Fails with corrupt when key and certificate do not belong together.
[[nodiscard]] Result<std::optional<TlsFiles>> load_tls(Files &files, const std::string &directory);

// Whether this node is enrolled, so that it need not ask anybody before it starts: its certificate is signed
// by its CA, valid now, and about this node and cluster. Otherwise the reason, for the log.
struct Enrolled {
	std::string cluster_id;
	std::uint64_t raft_id;
};
[[nodiscard]] Result<Enrolled> check_enrolled(const TlsFiles &tls, std::string_view node_id,
					      std::uint64_t incarnation, std::int64_t now_s);

// Makes a cloned machine a new one: forgets id, incarnation and TLS files, and sets the store's directory
// aside as <directory>.before-reset-<time of the reset>; nothing is deleted that the Store knows. The daemon
// must not run. May be repeated after a crash: the node id goes last. Returns where the store went, empty:
// there was none.
struct IdentityPaths {
	std::string node_id;
	std::string incarnation;
	std::string tls_directory;
	std::string store_directory;
	std::vector<std::string> other_files = {}; // that mean nothing to another node
};
[[nodiscard]] Result<std::string> reset_identity(Files &files, const IdentityPaths &paths);

} // namespace neuwerk::cluster
