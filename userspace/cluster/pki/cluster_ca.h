// Manages the cluster's certificate authority. The first node creates it, the Store holds its encrypted key,
// and the leader signs with it.
#pragma once

#include "base/result.h"
#include "cluster/pki/bootstrap_tokens.h"
#include "cluster/pki/certificate_names.h"
#include "cluster/pki/node_identity.h"
#include "cluster/pki/node_records.h"
#include "cluster/pki/sealed_records.h"
#include "base/crypto/pki.h"
#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

inline constexpr std::int64_t ca_life_s = std::int64_t{3650} * 86'400;
inline constexpr std::int64_t node_certificate_life_s = std::int64_t{90} * 86'400;
// Certificates are backdated by at least this much, because a peer's clock may be behind. backdate_of() grows
// with the lifetime, so a long-lived certificate tolerates a clock that is a day behind.
inline constexpr std::int64_t certificate_backdate_s = 300;
[[nodiscard]] std::int64_t backdate_of(std::int64_t life_s);
// A clock before 2025 was never set.
inline constexpr std::int64_t sane_clock_ms = 1'735'689'600'000;
// Checks that a majority, including this node, would accept a certificate dated by this node's clock.
// `ahead_ms` has the offsets of the other clocks. Fails with unavailable until the clock is set or the leader
// changes.
[[nodiscard]] Result<> check_dating_clock(const std::vector<std::int64_t> &ahead_ms, std::int64_t life_s);

// The CA is valid at once and for years, even if this node's clock is wrong.
[[nodiscard]] Result<crypto::Issued> create_cluster_ca(std::string_view cluster_id, std::int64_t now_s);
// From the records ca/cert and ca/key. Fails with corrupt, "cluster CA: key mismatch", when the key is not
// the certificate's. During a rotation ca/cert holds several: the first signs.
[[nodiscard]] Result<crypto::Issued> open_cluster_ca(const RootKey &root, const state::Record &certificate,
						     const state::Record &key);

// A node certificate that lives for `life_s` from `now_s`; it ends no later than the CA's.
[[nodiscard]] Result<std::string> certify_node(const crypto::Issued &ca, const NodeSubject &subject,
					       const std::vector<std::string> &names,
					       std::string_view public_key, std::int64_t now_s,
					       std::int64_t life_s = node_certificate_life_s);

// Describes the first node, which creates a cluster with itself as the only voter. The resulting operations
// require that the Store holds no cluster yet. Save the TLS files after committing them.
struct Founder {
	std::string node_id;
	std::uint64_t incarnation;
	std::string instance_id;
	std::string endpoint;
	std::string key_pem; // of the node
	// The key that already encrypts its Store's secrets; nullopt: generate one.
	std::optional<RootKey> root_key = std::nullopt;
	std::int64_t certificate_life_s = node_certificate_life_s;
};
struct Founding {
	std::string cluster_id;
	std::uint64_t raft_id;
	RootKey root;
	TlsFiles tls;
	std::vector<state::Operation> operations;
};
[[nodiscard]] Result<Founding> found_cluster(const Founder &founder, const BootstrapTokens &tokens,
					     std::int64_t now_ms);

} // namespace neuwerk::cluster
