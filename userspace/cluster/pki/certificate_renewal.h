// Defines when a node renews its certificate, and how the leader responds. Renewal runs over mTLS, long
// before expiry. The node keeps its key, so its encrypted copy of the root key stays valid.
#pragma once

#include "base/result.h"
#include "cluster/pki/cluster_ca.h"
#include "cluster/pki/node_records.h"
#include "base/crypto/pki.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

// Returns the Unix time at two thirds of the lifetime ± 10 %. The jitter keeps nodes that were created
// together from renewing together. It derives from the serial number, so a restart does not change it.
[[nodiscard]] std::int64_t renewal_due_s(const crypto::CertificateFacts &facts);

// A certificate counts as expiring soon from 14 days before its end.
inline constexpr std::int64_t expiry_warning_s = std::int64_t{14} * 86'400;

// Whether peers accept the certificate from a server at this endpoint ("host:port").
[[nodiscard]] bool is_named_by(const crypto::CertificateFacts &certificate, std::string_view endpoint);
// names_for() returns the current names plus the endpoint's host. Beyond this limit it drops the oldest.
inline constexpr std::size_t name_limit_count = 8;
[[nodiscard]] std::vector<std::string> names_for(const crypto::CertificateFacts &certificate,
						 std::string_view endpoint);

struct Renewal {
	std::string certificate_pem;
	std::vector<state::Operation> operations; // to be committed before the certificate is handed out
};
// `peer` is the certificate that the TLS handshake verified, and `record` is its node's record. Fails with
// forbidden if the node was removed or revoked, or if its role or key differs from the record. Fails with
// invalid_argument if the CSR has another key, or if a non-voter requests new names.
[[nodiscard]] Result<Renewal> plan_renewal(const crypto::Issued &ca, const crypto::CertificateFacts &peer,
					   const state::Record &record, bool is_revoked, std::string_view csr,
					   std::int64_t now_s, std::int64_t life_s = node_certificate_life_s);

} // namespace neuwerk::cluster
