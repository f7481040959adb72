// Defines the names in a node certificate: cluster (O), role (OU), node (CN and one URI), epoch (another
// URI).
#pragma once

#include "base/result.h"
#include "cluster/pki/roles.h"
#include "base/crypto/pki.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

struct NodeSubject {
	std::string cluster_id; // canonical UUID
	std::string node_id;    // canonical UUID
	Role role;
	std::uint64_t epoch = 1; // of the cluster; the first has no URI
};

[[nodiscard]] std::string node_uri(std::string_view node_id); // "urn:neuwerk:node:<uuid>"
[[nodiscard]] std::string epoch_uri(std::uint64_t epoch);     // "urn:neuwerk:epoch:2"

// O, OU, CN and URI of a leaf; names and validity are the caller's.
[[nodiscard]] crypto::Leaf leaf_of(const NodeSubject &subject);
// Fails with forbidden for a certificate that is not a node's: a name is missing, unknown or contradicts
// another. It does not check who signed it.
[[nodiscard]] Result<NodeSubject> subject_of(const crypto::CertificateFacts &facts);
[[nodiscard]] Result<NodeSubject> subject_of(std::string_view certificate_pem);

} // namespace neuwerk::cluster
