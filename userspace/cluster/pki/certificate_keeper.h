// Renews a node's own certificate before it expires: requests the next one, verifies it and installs it.
#pragma once

#include "base/clock.h"
#include "cluster/pki/certificate_service.h"
#include "cluster/pki/node_identity.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>

namespace neuwerk::cluster {

// The delay between attempts doubles after each failure. The first is also the minimum between two renewals.
inline constexpr Duration renewal_first_pause = std::chrono::seconds(1);
inline constexpr Duration renewal_longest_pause = std::chrono::seconds(60);
inline constexpr Duration renewal_log_period = std::chrono::seconds(60); // of a failure that lasts

// Gets `csr` signed. `tls` holds this node's current files.
using AskForCertificate =
	std::function<Result<RenewedCertificate>(const TlsFiles &tls, const std::string &csr)>;

struct RenewalCallbacks {
	AskForCertificate ask; // calls the leader, locally or remotely
	// Saves the files and uses them for new handshakes.
	std::function<Result<>(const TlsFiles &tls)> use;
	std::function<std::int64_t()> now_s; // Unix time
	std::string endpoint = {};           // where this node is reached, "host:port"; empty: as before
};

// Safe from every thread, except that only one thread may call look().
class CertificateKeeper {
public:
	// Fails with the error of crypto::certificate_facts().
	[[nodiscard]] static Result<std::unique_ptr<CertificateKeeper>> make(TlsFiles tls,
									     RenewalCallbacks means);

	// Renews now, whether or not it is due. Fails like `ask` and `use`. Fails with corrupt if the new
	// certificate has another key, node, cluster or role, or is not signed by the enclosed CA.
	[[nodiscard]] Result<> renew()
	{
		return renew(callbacks_.ask);
	}
	[[nodiscard]] Result<> renew(const AskForCertificate &ask);
	// Renews after two thirds of the lifetime (renewal_due_s), or if a wrong clock left the certificate
	// not yet valid. Backs off if a renewal failed or did not help. After hasten(), only a failure causes
	// backoff.
	void look(Instant now);
	// Applies the cluster's records: the trusted CAs, with the signer first, and the serial of this
	// node's certificate. The CAs are used at once. The next look() renews a certificate with another
	// issuer or serial. Fails like `use`.
	[[nodiscard]] Result<> follow(const std::string &ca_pem, const std::string &serial);
	[[nodiscard]] bool follows(const std::string &ca_pem, const std::string &serial);
	void hasten();                                               // the next renewal is due now
	[[nodiscard]] bool is_named_by(const std::string &endpoint); // certificate_renewal.h
	[[nodiscard]] TlsFiles files();
	[[nodiscard]] std::int64_t ends_s() const; // Unix time

private:
	CertificateKeeper(TlsFiles tls, crypto::CertificateFacts facts, RenewalCallbacks means);
	[[nodiscard]] Result<crypto::CertificateFacts> check(const RenewedCertificate &renewed) const;
	[[nodiscard]] bool is_signed_by(std::string_view ca_pem) const;
	[[nodiscard]] bool is_due() const;
	[[nodiscard]] bool is_hastened() const;
	[[nodiscard]] Duration within_lifetime(Duration pause) const;
	[[nodiscard]] bool is_current(std::string_view ca_pem, std::string_view serial) const;

	const RenewalCallbacks callbacks_;
	std::mutex renewing_; // serialises renewals; guards the next three members
	TlsFiles tls_;
	crypto::CertificateFacts facts_;
	std::tuple<std::string, std::string> verified_; // the CAs and the serial that follows() last accepted

	mutable std::mutex mutex_; // guards the members below
	std::int64_t due_s_;
	crypto::Validity validity_;

	// Only look() uses these.
	std::optional<Instant> next_, next_if_hastened_, logged_;
	Duration pause_ = renewal_first_pause;
};

} // namespace neuwerk::cluster
