// Rotates the cluster CA without a moment in which two members reject each other.
//
//   add the new CA ─► every member trusts both ─► the new CA signs
//                  ─► every member presents a certificate from it ─► remove the old CA
//
// ca/cert holds one certificate, or two during a rotation; the first one signs. The phase follows from the
// records alone, so any leader can continue. Each member reports the CAs that it trusts and its own issuer,
// so no step depends on a timer.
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

// Splits a PEM file into certificates, each with its BEGIN and END lines.
[[nodiscard]] std::vector<std::string> certificates_in(std::string_view pem);
// SHA-256 of the DER, hex: as `openssl x509 -fingerprint -sha256` without colons. Empty: no certificate.
[[nodiscard]] std::string fingerprint_of(std::string_view certificate_pem);

// The fingerprints of the CAs that a member uses.
struct CaReport {
	std::vector<std::string> trusts;
	std::string issuer; // of its own certificate

	bool operator==(const CaReport &) const = default;
};
[[nodiscard]] CaReport report_of(const TlsFiles &tls);
[[nodiscard]] std::string report_key(std::string_view node_id);
[[nodiscard]] std::string to_json(const CaReport &report);

// The CA's records, as read from the Store.
struct CaRecords {
	state::Record certificates;         // ca/cert
	state::Record key;                  // ca/key
	std::optional<state::Record> next;  // ca/next_key: of the CA that is not trusted everywhere yet
	std::optional<state::Record> about; // ca/rotation
	std::vector<state::Record> reports; // below ca/reports/
};
[[nodiscard]] Result<CaRecords> ca_records_of(const state::Store &store); // unavailable: no CA yet

// Describes the rotation request. An unreadable record loses only these fields.
struct CaRotation {
	std::string actor = "unknown";
	std::int64_t started_ms = 0;
	std::vector<std::string> without = {}; // node ids that the rotation does not wait for
};

struct CaStanding {
	enum class Phase {
		none,
		trust, // the new CA has to be trusted by every member
		renew, // every member has to present a certificate from it
	};
	Phase phase = Phase::none;
	CaRotation about;
	std::vector<std::string> missing; // node ids that have not reported this phase
};
// `nodes` has all node records. Only Raft members that were not removed have to report.
[[nodiscard]] CaStanding ca_standing(const CaRecords &records, const std::vector<NodeRecord> &nodes);
// Returns "a new cluster CA (alice): waits for node … to trust it", or an empty string without a rotation.
[[nodiscard]] std::string in_words(const CaStanding &standing);

// Each of these returns a transaction that requires `records` to be unchanged. plan_ca_rotation() fails with
// conflict during a rotation.
[[nodiscard]] Result<std::vector<state::Operation>>
plan_ca_rotation(const CaRecords &records, const RootKey &root, std::string_view cluster_id,
		 const std::string &actor, std::int64_t now_ms);
// Call this once no member is missing.
[[nodiscard]] Result<std::vector<state::Operation>>
plan_next_phase(const CaRecords &records, const RootKey &root, const CaStanding &standing);
// Stops waiting for the missing members, which must then rejoin with a bootstrap token. Fails with not_found
// if none is missing. Fails with conflict if `self` is missing, or if the remaining members are not a
// majority of `voters` (node ids).
[[nodiscard]] Result<std::vector<state::Operation>>
plan_without_missing(const CaRecords &records, const CaStanding &standing, const std::string &self,
		     const std::vector<std::string> &voters);

} // namespace neuwerk::cluster
