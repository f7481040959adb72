// Keeps a node's own certificate from running out: asks for the next one in time, checks it, has it used.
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

namespace neuwerk::cluster {

// Between attempts: doubled after each that fails; also the least time between two that go well.
inline constexpr Duration renewal_first_pause = std::chrono::seconds(1);
inline constexpr Duration renewal_longest_pause = std::chrono::seconds(60);
inline constexpr Duration renewal_log_period = std::chrono::seconds(60); // of a failure that lasts

// Who signs; `tls` is what this node has.
using AskForCertificate =
	std::function<Result<RenewedCertificate>(const TlsFiles &tls, const std::string &csr)>;

struct CertificateMeans {
	AskForCertificate ask; // the leader, by whatever way
	// Saves them; from then on handshakes show them.
	std::function<Result<>(const TlsFiles &tls)> use;
	std::function<std::int64_t()> now_s; // Unix time
	std::string endpoint = {};           // where this node is reached, "host:port"; empty: as before
};

// Safe from every thread but for look(), which is one thread's.
class CertificateKeeper {
public:
	// Fails with the words of crypto::certificate_facts().
	[[nodiscard]] static Result<std::unique_ptr<CertificateKeeper>> make(TlsFiles tls,
									     CertificateMeans means);

	// Now, whether it is due or not. Fails as `ask` and `use`, and with corrupt for an answer that is not
	// what was asked for: another key, node, cluster or role, or not signed by the CA that came along.
	[[nodiscard]] Result<> renew()
	{
		return renew(means_.ask);
	}
	[[nodiscard]] Result<> renew(const AskForCertificate &ask);
	// Renews when two thirds of the life are over (renewal_due_s) or when it is yet to begin: a clock was
	// wrong. Again after a pause where that failed or did not help; after hasten() only where it failed.
	void look(Instant now);
	// What the cluster's records say: which CAs count, the one that signs first, and the serial of this
	// node's certificate. The CAs are put to use at once; a certificate that is not of the one that
	// signs, or that the records do not know, is renewed at the next look. Fails as `use`.
	[[nodiscard]] Result<> follow(const std::string &ca_pem, const std::string &serial);
	[[nodiscard]] bool follows(const std::string &ca_pem, const std::string &serial);
	void hasten();                                               // the next renewal is due now
	[[nodiscard]] bool is_named_by(const std::string &endpoint); // certificate_renewal.h
	[[nodiscard]] TlsFiles files();
	[[nodiscard]] std::int64_t ends_s() const; // Unix time

private:
	CertificateKeeper(TlsFiles tls, crypto::CertificateFacts facts, CertificateMeans means);
	[[nodiscard]] Result<crypto::CertificateFacts> check(const RenewedCertificate &renewed) const;
	[[nodiscard]] bool is_signed_by(std::string_view ca_pem) const;
	[[nodiscard]] bool is_due() const;
	[[nodiscard]] bool is_hastened() const;
	[[nodiscard]] Duration within_life(Duration pause) const;
	[[nodiscard]] bool is_current(std::string_view ca_pem, std::string_view serial) const;

	const CertificateMeans means_;
	std::mutex renewing_; // one renewal at a time; over the next two
	TlsFiles tls_;
	crypto::CertificateFacts facts_;

	mutable std::mutex mutex_; // over what follows
	std::int64_t due_s_;
	crypto::Validity validity_;

	// Of look().
	std::optional<Instant> next_, next_if_hastened_, logged_;
	Duration pause_ = renewal_first_pause;
};

} // namespace neuwerk::cluster
