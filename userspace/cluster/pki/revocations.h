// Defines cluster/crl/<serial>, the records of certificates that were revoked before their expiry.
#pragma once

#include "base/result.h"
#include "cluster/pki/roles.h"
#include "store/state/state.h"

#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

struct Revocation {
	std::string serial; // as in crypto::CertificateFacts
	std::string node_id;
	std::string reason; // for people: "evicted by alice"
	std::int64_t revoked_ms;
	std::int64_t not_after_s; // of the certificate: then the record may go
};

[[nodiscard]] state::Operation revoke(const Revocation &revocation);
[[nodiscard]] Result<Revocation> revocation_of(const state::Record &record); // corrupt

// A record outlives its certificate by this: a peer's clock may be behind.
inline constexpr std::int64_t revocation_grace_s = 86'400;
// Erases what has outlived its certificate. A record that cannot be read stays: it may still matter.
[[nodiscard]] std::vector<state::Operation> plan_prune(const std::vector<state::Record> &records,
						       std::int64_t now_s);

// The list in memory, for every handshake; the key alone revokes, whatever its value says. Kept current by
// the Store's watcher of key::revoked. Safe from every thread.
class RevokedSerials {
public:
	void load(const std::vector<state::Record> &records);
	void apply(const std::vector<state::Change> &changes);
	[[nodiscard]] bool contains(std::string_view serial) const;

private:
	mutable std::mutex mutex_;
	std::set<std::string, std::less<>> serials_; // under mutex_
};

} // namespace neuwerk::cluster
