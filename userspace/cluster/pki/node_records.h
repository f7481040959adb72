// cluster/nodes/<uuid>: what the cluster knows about a node, from its join ticket to its removal.
//
//   (none) ─ join answered ─► pending ─ member of the Raft configuration ─► active ─ evicted ─► removed
//
// Certificate and ticket are one transaction, so nobody holds a certificate that no record names. Data planes
// and relays are active at once: no membership follows. A removed node's record stays: its id does not
// return.
#pragma once

#include "base/result.h"
#include "cluster/pki/roles.h"
#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

enum class NodeStatus { pending, active, removed };
[[nodiscard]] std::string_view name_of(NodeStatus status);

struct NodeRecord {
	std::string node_id;
	std::uint64_t raft_id;
	std::uint64_t incarnation;
	Role role;
	NodeStatus status;
	std::string endpoint;     // advertised main address, "host:port"
	std::string public_key;   // of the certificate, SubjectPublicKeyInfo DER
	std::string serial;       // of the newest certificate
	std::int64_t not_after_s; // of that certificate
	std::string instance_id;  // of the process that joined
	std::string kid;          // it joined with; empty: it founded the cluster
	std::int64_t joined_ms;
	// The raft ids of its lives before, also of those that other records name (former_selves() in
	// join_admission.h): to be taken out of the configuration and retired.
	std::vector<std::uint64_t> replaces_raft_ids = {};
	std::string join_endpoint = {}; // of its join listener, as it tells once it is a member
};

[[nodiscard]] std::string node_key(std::string_view node_id);
[[nodiscard]] std::string retired_key(std::uint64_t raft_id);
[[nodiscard]] std::string to_json(const NodeRecord &record);
[[nodiscard]] Result<NodeRecord> node_record_of(const state::Record &record); // corrupt
// Of every record below key::nodes; fails with the first that is corrupt.
[[nodiscard]] Result<std::vector<NodeRecord>> node_records_of(const std::vector<state::Record> &records);

// Whether two nodes are advertised at one place, however it is spelt: only one of them can answer there.
[[nodiscard]] bool is_same_endpoint(std::string_view one, std::string_view other);

// Who goes, and who does not, with the activation of the node that came to their address.
struct Formers {
	std::vector<state::Record> evicted = {};
	std::vector<std::uint64_t> spared = {}; // raft ids in its ticket: they live elsewhere
};
// The ticket is used: its raft id is in the configuration, and those that it replaced are retired. `record`
// is what the Store holds. Fails with conflict when the record is of another raft id or removed.
[[nodiscard]] Result<std::vector<state::Operation>> plan_activation(const state::Record &record,
								    std::uint64_t raft_id,
								    std::int64_t now_ms,
								    const Formers &formers = {});
// Eviction in one transaction: the record becomes removed, the raft id is retired, the certificate revoked
// and the node's copy of the root key erased. Taking it out of the configuration comes before. `spared`: raft
// ids that stay although its ticket names them.
[[nodiscard]] Result<std::vector<state::Operation>>
plan_eviction(const state::Record &record, std::string_view reason, std::int64_t now_ms,
	      const std::vector<std::uint64_t> &spared = {});
// Those that nodes have now, but for removed ones.
[[nodiscard]] std::vector<std::uint64_t> raft_ids_of(const std::vector<NodeRecord> &nodes);

} // namespace neuwerk::cluster
