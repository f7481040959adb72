// Defines cluster/nodes/<uuid>, the record of a node from its join to its removal. A pending record is called
// a join ticket.
//
//   (none) ─ join answered ─► pending ─ member of the Raft configuration ─► active ─ evicted ─► removed
//
// One transaction records the certificate and the ticket, so every certificate has a record. Data planes and
// relays are active at once, because they are not Raft members. A removed node's record stays, so its id
// cannot be reused.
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
	std::string kid;          // of the token that it joined with; empty: it created the cluster
	std::int64_t joined_ms;
	// The raft ids of its earlier incarnations, including those in other records (predecessors_of() in
	// join_admission.h). They must be removed from the configuration and retired.
	std::vector<std::uint64_t> replaces_raft_ids = {};
	std::string join_endpoint = {}; // of its join listener; reported once it is a member
};

[[nodiscard]] std::string node_key(std::string_view node_id);
[[nodiscard]] std::string retired_key(std::uint64_t raft_id);
[[nodiscard]] std::string to_json(const NodeRecord &record);
[[nodiscard]] Result<NodeRecord> node_record_of(const state::Record &record); // corrupt
// Of every record below key::nodes; fails with the first that is corrupt.
[[nodiscard]] Result<std::vector<NodeRecord>> node_records_of(const std::vector<state::Record> &records);

// Whether two advertised endpoints are equal in any spelling. Only one node can answer at an endpoint.
[[nodiscard]] bool is_same_endpoint(std::string_view one, std::string_view other);

// The nodes that are evicted or kept when the node that took over their address is activated.
struct Formers {
	std::vector<state::Record> evicted = {};
	std::vector<std::uint64_t> spared = {}; // raft ids in its ticket whose nodes have moved elsewhere
};
// Activates a node whose raft id is now in the configuration, and retires the ids that it replaced. `record`
// is its current record. Fails with conflict if the record has another raft id or is removed.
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
// Returns the current raft ids of the nodes that are not removed.
[[nodiscard]] std::vector<std::uint64_t> raft_ids_of(const std::vector<NodeRecord> &nodes);

} // namespace neuwerk::cluster
