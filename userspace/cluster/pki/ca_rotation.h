// Another cluster CA without a moment in which two members refuse one another (F14), as a plan in records.
//
//   the new CA beside the old one ─► every member trusts both ─► the new one signs ─► every member shows a
//   certificate by it ─► the old one leaves
//
// ca/cert holds one certificate, or two while a rotation stands: the first one signs. How far it is follows
// from the records alone, so whoever leads goes on with it. What a member trusts and shows it reports itself:
// no step waits for time.
#pragma once

#include "cluster/pki/node_identity.h"
#include "cluster/pki/node_records.h"
#include "cluster/pki/sealed_records.h"
#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

// The certificates of a PEM file, each with its frame.
[[nodiscard]] std::vector<std::string> certificates_in(std::string_view pem);
// SHA-256 of the DER, hex: as `openssl x509 -fingerprint -sha256` without colons. Empty: no certificate.
[[nodiscard]] std::string fingerprint_of(std::string_view certificate_pem);

// What a member has in use; fingerprints of CAs.
struct CaReport {
	std::vector<std::string> trusts;
	std::string issuer; // of its own certificate

	bool operator==(const CaReport &) const = default;
};
[[nodiscard]] CaReport report_of(const TlsFiles &tls);
[[nodiscard]] std::string report_key(std::string_view node_id);
[[nodiscard]] std::string to_json(const CaReport &report);

// The records of a CA, as one look finds them.
struct CaRecords {
	state::Record certificates;         // ca/cert
	state::Record key;                  // ca/key
	std::optional<state::Record> next;  // ca/next_key: of the CA that is not trusted everywhere yet
	std::optional<state::Record> about; // ca/rotation
	std::vector<state::Record> reports; // below ca/reports/
};
[[nodiscard]] Result<CaRecords> ca_records_of(const state::Store &store); // unavailable: no CA yet

// Who asked for it. A record that cannot be read costs these words, and nothing else.
struct CaRotation {
	std::string actor = "unknown";
	std::int64_t started_ms = 0;
	std::vector<std::string> without = {}; // node ids that nobody waits for
};

struct CaStanding {
	enum class Phase {
		none,
		trust, // the new CA has to be trusted by every member
		renew, // every member has to show a certificate by it
	};
	Phase phase = Phase::none;
	CaRotation about;
	std::vector<std::string> missing; // node ids of those who have not reported it
};
// `nodes`: every record; members of the Store are asked, removed ones are not.
[[nodiscard]] CaStanding ca_standing(const CaRecords &records, const std::vector<NodeRecord> &nodes);
// "a new cluster CA (alice): waits for node … to trust it"; empty: no rotation stands.
[[nodiscard]] std::string in_words(const CaStanding &standing);

// Transactions, each guarded by the records that were looked at. plan_ca_rotation() fails with conflict while
// one stands.
[[nodiscard]] Result<std::vector<state::Operation>>
plan_ca_rotation(const CaRecords &records, const RootKey &root, std::string_view cluster_id,
		 const std::string &actor, std::int64_t now_ms);
// Once nobody is missing.
[[nodiscard]] Result<std::vector<state::Operation>>
plan_next_phase(const CaRecords &records, const RootKey &root, const CaStanding &standing);
// Nobody waits any longer for those who are missing: their way back is the bootstrap token. Fails with
// not_found where nobody is waited for, with conflict when `self` is missing, and when those who stay are no
// majority of `voters` (node ids).
[[nodiscard]] Result<std::vector<state::Operation>>
plan_without_missing(const CaRecords &records, const CaStanding &standing, const std::string &self,
		     const std::vector<std::string> &voters);

} // namespace neuwerk::cluster
