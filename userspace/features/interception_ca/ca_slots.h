// Keeps the active interception CA in the store, and a second one during a rotation.
//
//   active ──stage──► active + next ──activate──► active + previous ──retire──► active
//          ◄─cancel──               ◄─roll back──
#pragma once

#include "features/interception_ca/authority.h"
#include "store/state/session.h"

namespace neuwerk::interception {

struct StoredCa {
	std::string certificates_pem; // as it was uploaded
	std::string key_envelope;
	bool operator==(const StoredCa &) const = default;

	[[nodiscard]] static Result<StoredCa> seal(const crypto::Issued &ca,
						   const crypto::SealingKey &sealing);
	[[nodiscard]] Result<Authority> open(const crypto::SealingKey &sealing) const;
	// It hashes the text and not the DER, because clients compare it with the text that they sent.
	[[nodiscard]] std::string fingerprint() const;
};

struct CaSlots {
	std::optional<StoredCa> active, next, previous;

	// Fails with corrupt if a certificate lacks its key, or a key its certificate.
	[[nodiscard]] static Result<CaSlots> read(const state::Store &store);
	// Applies `edit` in one transaction, and returns the result. An incomplete CA counts as absent.
	[[nodiscard]] static Result<CaSlots> change(state::Session &session,
						    const std::function<Result<>(CaSlots &)> &edit);

	void replace(const StoredCa &ca);
	// These fail with conflict if the rotation is in another state.
	[[nodiscard]] Result<> stage(const StoredCa &ca);
	[[nodiscard]] Result<> activate();
	[[nodiscard]] Result<> roll_back();
};

// Fails if the CA is, or was issued by, the cluster CA. It also fails if it is one of `stream_ca_pem`, the
// CAs that authenticate data planes.
[[nodiscard]] Result<> check_not_cluster_ca(const Authority &ca, const state::Store &store,
					    std::string_view stream_ca_pem);

} // namespace neuwerk::interception
