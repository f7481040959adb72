// Front door of migration/: the data directory of the earlier implementation becomes records of the Store.
//
//   marker? ─ none ─► read everything ─► write it, one transaction ─► compare, if asked ─► marker
//
// The directory is read, never written. What fails while it is read has changed nothing. After a crash the
// next start goes on where this one was: the Store knows how far it came (spec/cluster.md §2.14).
#pragma once

#include "api/handling/policy_control.h"
#include "base/files.h"
#include "base/crypto/crypto.h"
#include "store/state/state.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::migration {

struct Source {
	std::string state;          // what was /var/lib/neuwerk
	std::string tls;            // its http-tls/
	std::string ca_certificate; // its ca.crt
};

struct Report {
	bool migrated = false;
	std::optional<std::string> skipped_reason;
	std::size_t policies_seeded = 0;
	std::size_t service_accounts_seeded = 0;
	std::size_t tokens_seeded = 0;
	std::size_t integrations_seeded = 0;
	std::size_t sso_providers_seeded = 0;
	std::string api_keyset_source; // local, generated, cluster-existing
	bool http_ca_seeded = false;
	bool intercept_ca_seeded = false;
	std::vector<std::string> warnings; // They are not stored.
};
[[nodiscard]] std::string to_json(const Report &report);

// The policy is judged and written by whoever enforces it.
struct PolicyParts {
	// What is kept of a document. Fails where a write through the API would.
	std::function<Result<std::string>(const api::PolicyWrite &)> accept;
	std::function<Result<api::PolicyRecord>()> standing; // revision 0: none was ever written
	// What makes this record the one that stands.
	std::function<Result<std::vector<state::Operation>>(const api::PolicyRecord &)> changes;
};

struct Order {
	Source source;
	std::string marker_path;
	std::string node_id;
	// A member of a cluster does as its configuration says. An appliance that stands alone takes over
	// what it finds at its first start, and never again.
	bool in_cluster = false;
	bool force = false;  // over the records that are there; once
	bool verify = false; // fail when the records differ from the directory
	std::int64_t now_ms = 0;
	PolicyParts policy;
};

// Fails with unavailable while nobody leads, otherwise with a message that names the file, or the key of the
// configuration, and what to do. A report without skipped_reason that is not migrated: there was nothing.
[[nodiscard]] Result<Report> take_over(const Order &order, Files &files, state::Store &store,
				       const crypto::SealingKey &sealing);

// Whether there is such a directory at all.
[[nodiscard]] bool is_there(const Source &source);

} // namespace neuwerk::migration
