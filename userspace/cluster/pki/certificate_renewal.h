// When a node asks for its next certificate, and what the leader does then (§3.3): over mTLS, long before the
// old one ends. The key stays: so does the copy of the root key that is sealed to it.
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

// Unix time: two thirds of the certificate's life ± 10 %, drawn from its serial number, so that a restart
// does not draw anew and a cluster founded at once does not renew at once.
[[nodiscard]] std::int64_t renewal_due_s(const crypto::CertificateFacts &facts);

// Readiness (F13): from 14 days before the end.
inline constexpr std::int64_t expiry_warning_s = std::int64_t{14} * 86'400;
enum class CertificateHealth { good, expires_soon, expired };
[[nodiscard]] CertificateHealth health_of(const crypto::CertificateFacts &facts, std::int64_t now_s);

// Whether peers take the certificate from whoever answers at this endpoint ("host:port").
[[nodiscard]] bool is_named_by(const crypto::CertificateFacts &certificate, std::string_view endpoint);
// What the next one has to name: as before, and that. The oldest of a node that moved often are forgotten.
inline constexpr std::size_t name_limit_count = 8;
[[nodiscard]] std::vector<std::string> names_for(const crypto::CertificateFacts &certificate,
						 std::string_view endpoint);

struct Renewal {
	std::string certificate_pem;
	std::vector<state::Operation> operations; // to be committed before the certificate is handed out
};
// `peer`: the certificate that the TLS handshake verified. `record`: of its node. Fails with forbidden for
// a node that was removed, another role or key than the record's, or revoked; with invalid_argument for a CSR
// by another key, or with names that the old certificate does not have, but for a voter.
[[nodiscard]] Result<Renewal> plan_renewal(const crypto::Issued &ca, const crypto::CertificateFacts &peer,
					   const state::Record &record, bool is_revoked, std::string_view csr,
					   std::int64_t now_s, std::int64_t life_s = node_certificate_life_s);

} // namespace neuwerk::cluster
