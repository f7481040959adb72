// Schedules renewals, backs off after failures, and verifies the new certificate.
#include "cluster/pki/certificate_keeper.h"

#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/ca_rotation.h"
#include "cluster/pki/certificate_names.h"
#include "cluster/pki/certificate_renewal.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

std::unexpected<Error> not_ours(std::string_view why)
{
	return fail(ErrorKind::corrupt,
		    text("certificate renewal: the certificate is not the one asked for: ", why));
}

} // namespace

CertificateKeeper::CertificateKeeper(TlsFiles tls, crypto::CertificateFacts facts, RenewalCallbacks means)
    : callbacks_(std::move(means)), tls_(std::move(tls)), facts_(std::move(facts)),
      due_s_(renewal_due_s(facts_)), validity_(facts_.leaf.validity)
{
}

Result<std::unique_ptr<CertificateKeeper>> CertificateKeeper::make(TlsFiles tls, RenewalCallbacks means)
{
	auto facts = NW_TRY(crypto::certificate_facts(tls.certificate_pem));
	return std::unique_ptr<CertificateKeeper>(
		new CertificateKeeper(std::move(tls), std::move(facts), std::move(means)));
}

Result<crypto::CertificateFacts> CertificateKeeper::check(const RenewedCertificate &renewed) const
{
	auto facts = crypto::certificate_facts(renewed.certificate_pem);
	if (!facts)
		return not_ours(facts.error().what);
	if (facts->public_key != facts_.public_key)
		return not_ours("it is for another key");
	const auto subject = subject_of(*facts);
	const auto old = subject_of(facts_);
	if (!subject || !old || subject->node_id != old->node_id || subject->cluster_id != old->cluster_id ||
	    subject->role != old->role || subject->epoch != old->epoch)
		return not_ours("it names another node, cluster, epoch or role");
	// Check at a time within the certificate's lifetime, because this node's clock may be wrong.
	if (auto checked = crypto::check_signed_by(renewed.certificate_pem, renewed.ca_pem,
						   facts->leaf.validity.until_s - 1);
	    !checked)
		return not_ours(checked.error().what);
	return facts;
}

Result<> CertificateKeeper::renew(const AskForCertificate &ask)
{
	const std::scoped_lock renewing(renewing_);
	const auto csr = NW_TRY(crypto::create_request(tls_.key_pem, names_for(facts_, callbacks_.endpoint)));
	auto renewed = NW_TRY(ask(tls_, csr));
	auto facts = NW_TRY(check(renewed));
	TlsFiles next{tls_.key_pem, std::move(renewed.certificate_pem), std::move(renewed.ca_pem)};
	NW_TRY(callbacks_.use(next));
	tls_ = std::move(next);
	facts_ = std::move(facts);
	const std::scoped_lock lock(mutex_);
	due_s_ = renewal_due_s(facts_);
	validity_ = facts_.leaf.validity;
	return {};
}

// Checks the signature within the certificate's lifetime. Expiry is checked separately.
bool CertificateKeeper::is_signed_by(std::string_view ca_pem) const
{
	return crypto::check_signed_by(tls_.certificate_pem, ca_pem, facts_.leaf.validity.until_s - 1)
		.has_value();
}

bool CertificateKeeper::is_current(std::string_view ca_pem, std::string_view serial) const
{
	const auto authorities = certificates_in(ca_pem);
	return facts_.serial == serial && !authorities.empty() && is_signed_by(authorities.front());
}

bool CertificateKeeper::follows(const std::string &ca_pem, const std::string &serial)
{
	const std::scoped_lock renewing(renewing_);
	if (tls_.ca_pem != ca_pem || facts_.serial != serial)
		return false;
	if (verified_ != std::tie(ca_pem, serial) && is_current(ca_pem, serial))
		verified_ = {ca_pem, serial};
	return verified_ == std::tie(ca_pem, serial);
}

Result<> CertificateKeeper::follow(const std::string &ca_pem, const std::string &serial)
{
	const std::scoped_lock renewing(renewing_);
	// If none of the new CAs has signed our certificate, this node would reject it. In that case the
	// renewal installs the CAs.
	if (tls_.ca_pem != ca_pem && is_signed_by(ca_pem)) {
		TlsFiles next{tls_.key_pem, tls_.certificate_pem, ca_pem};
		NW_TRY(callbacks_.use(next));
		tls_ = std::move(next);
	}
	if (!is_current(ca_pem, serial))
		hasten();
	return {};
}

bool CertificateKeeper::is_named_by(const std::string &endpoint)
{
	const std::scoped_lock renewing(renewing_);
	return cluster::is_named_by(facts_, endpoint);
}

void CertificateKeeper::hasten()
{
	const std::scoped_lock lock(mutex_);
	due_s_ = 0;
}

TlsFiles CertificateKeeper::files()
{
	const std::scoped_lock renewing(renewing_);
	return tls_;
}

bool CertificateKeeper::is_due() const
{
	const std::int64_t now_s = callbacks_.now_s();
	const std::scoped_lock lock(mutex_);
	return now_s < validity_.from_s || now_s >= due_s_;
}

bool CertificateKeeper::is_hastened() const
{
	const std::scoped_lock lock(mutex_);
	return due_s_ == 0;
}

// Shortens `pause` so that the next attempt comes before a still valid certificate expires.
Duration CertificateKeeper::within_lifetime(Duration pause) const
{
	const std::int64_t left_s = ends_s() - callbacks_.now_s();
	if (left_s <= 0 || left_s / 2 >= std::chrono::ceil<std::chrono::seconds>(pause).count())
		return pause;
	return std::max<Duration>(renewal_first_pause, std::chrono::seconds(left_s / 2));
}

void CertificateKeeper::look(Instant now)
{
	const std::optional<Instant> &next = is_hastened() ? next_if_hastened_ : next_;
	if (!is_due() || (next && now < *next))
		return;
	const auto renewed = renew();
	// A new certificate is due at once if this clock is wrong or the lifetime is very short. Back off
	// then.
	const bool has_helped = renewed && !is_due();
	next_ = now + (has_helped ? renewal_first_pause : within_lifetime(pause_));
	next_if_hastened_ = renewed ? now + renewal_first_pause : next_;
	pause_ = has_helped ? renewal_first_pause : std::min(2 * pause_, renewal_longest_pause);
	if (renewed) {
		logged_.reset();
		log::info(text("node certificate: renewed until ", format_time_s(ends_s())));
		return;
	}
	if (logged_ && now - *logged_ < renewal_log_period)
		return;
	logged_ = now;
	log::warning(text("node certificate: it ends at ", format_time_s(ends_s()),
			  " and cannot be renewed yet: ", renewed.error().what));
}

std::int64_t CertificateKeeper::ends_s() const
{
	const std::scoped_lock lock(mutex_);
	return validity_.until_s;
}

} // namespace neuwerk::cluster
