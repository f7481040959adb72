// Stores a node's identity: its UUID, its incarnation and its TLS files. They distinguish any two nodes, and
// any two incarnations of one node.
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

// The incarnation is a random number that is kept beside the store. A wiped node gets a new one and becomes
// another Raft member, so it cannot cast its lost votes again. Same errors as above.
[[nodiscard]] Result<std::uint64_t> load_or_create_incarnation(Files &files, const std::string &path);
// Replaces the incarnation when the store is recreated.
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
// Replaces each file atomically. The certificate is written last, so its presence implies the key and the CA.
[[nodiscard]] Result<> save_tls(Files &files, const std::string &directory, const TlsFiles &tls);
// nullopt: not all three are there. Fails with corrupt when key and certificate do not belong together.
[[nodiscard]] Result<std::optional<TlsFiles>> load_tls(Files &files, const std::string &directory);

// A node is enrolled, and can start without a join, if its certificate is signed by its CA, is valid now, and
// names this node and cluster. Otherwise check_enrolled() returns the reason, for the log.
struct Enrolled {
	std::string cluster_id;
	std::uint64_t raft_id;
};
[[nodiscard]] Result<Enrolled> check_enrolled(const TlsFiles &tls, std::string_view node_id,
					      std::uint64_t incarnation, std::int64_t now_s);

// reset_identity() turns a cloned machine into a new node. It deletes the id, the incarnation and the TLS
// files, and renames the store's directory to <directory>.before-reset-<time of the reset>, so no record is
// lost. The daemon must not be running. It may be repeated after a crash, because the node id is deleted
// last. It returns the store's new path, or an empty string if there was no store.
struct IdentityPaths {
	std::string node_id;
	std::string incarnation;
	std::string tls_directory;
	std::string store_directory;
	std::vector<std::string> other_files = {}; // further files that belong to the old identity
};
[[nodiscard]] Result<std::string> reset_identity(Files &files, const IdentityPaths &paths);

} // namespace neuwerk::cluster
