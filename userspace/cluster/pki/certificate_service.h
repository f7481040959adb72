// Renews certificates over mTLS. A member calls the leader, which signs and records the certificate in one
// step.
#pragma once

#include "base/result.h"
#include "cluster/pki/cluster_ca.h"
#include "cluster/pki/leader_records.h"

#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace grpc {
class ChannelInterface;
class Service;
} // namespace grpc

namespace neuwerk::cluster {

inline constexpr std::chrono::milliseconds renewal_timeout{5000};

struct RenewedCertificate {
	std::string certificate_pem;
	std::string ca_pem; // may be another than before: a rotation is under way
};

// Runs on the leader. The handshake must have verified `peer_certificate_pem`. Fails like plan_renewal() and
// open_authority(), with not_found for a node without a record, and with unavailable without a quorum or if
// the record changed meanwhile.
[[nodiscard]] Result<RenewedCertificate> renew_certificate(LeaderRecords &records,
							   const std::function<Result<RootKey>()> &root_key,
							   std::string_view peer_certificate_pem,
							   std::string_view csr, std::int64_t now_s,
							   std::int64_t life_s = node_certificate_life_s);

// If all certificates have expired, the cluster can elect no leader to renew them. A voter holds the root key
// and thus the CA's key, so it issues itself a temporary certificate from its local store. The rules and
// errors above apply, but nothing is written. A node that is unaware of its removal gets one too, but its
// peers reject it.
// own_life_s is the maximum lifetime. If the old certificate is not yet valid, the new one keeps its expiry.
inline constexpr std::int64_t own_life_s = 86'400;
[[nodiscard]] Result<RenewedCertificate>
issue_own_certificate(LeaderRecords &records, const std::function<Result<RootKey>()> &root_key,
		      std::string_view own_certificate_pem, std::string_view csr, std::int64_t now_s,
		      std::int64_t life_s = node_certificate_life_s);

// Called on the server's threads, several at once.
using RenewalHandler = std::function<Result<RenewedCertificate>(const std::string &peer_certificate_pem,
								const std::string &csr)>;
// Register the service with the cluster listener's server before that starts. It must outlive the server. It
// refuses a peer without a certificate.
[[nodiscard]] std::shared_ptr<grpc::Service> make_certificate_service(RenewalHandler handler);

// Calls the leader over a member's mTLS channel, within renewal_timeout.
[[nodiscard]] Result<RenewedCertificate> call_renewal(const std::shared_ptr<grpc::ChannelInterface> &leader,
						      const std::string &csr);

} // namespace neuwerk::cluster
