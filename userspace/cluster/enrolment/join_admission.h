// Decides from the node records whether a node id may join. These pure functions implement rules 8 and 9 of
// join_server.h.
#pragma once

#include "cluster/enrolment/join_server.h"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::cluster {

// Describes the joining node, after its CSR was parsed.
struct Applicant {
	std::string node_id;
	std::string instance_id;
	std::string endpoint;
	std::string public_key;
	std::uint64_t raft_id;
	Role role;
};

struct Admission {
	NodeStatus status;                            // of the record to be written
	std::vector<std::uint64_t> replaces_raft_ids; // ditto
	bool is_retry; // the recorded process or member asks again, which does not count as a token use
	std::optional<std::string> superseded_serial; // to be revoked: of a certificate for another key
};

// A machine that lost its disk returns with a new identity at its old address. This returns the raft ids of
// the nodes recorded at that address, and the ids that they replaced. It fails if one of them is alive,
// because two machines then share an address.
[[nodiscard]] std::expected<std::vector<std::uint64_t>, JoinRefusal>
predecessors_of(const Applicant &applicant, const std::vector<NodeRecord> &nodes,
		const std::function<bool(const NodeRecord &)> &is_alive);

// For a node that returns after an operator removed it, or after a new node at its address replaced it.
[[nodiscard]] JoinRefusal refusal_of_removed(const std::string &node_id,
					     const std::vector<NodeRecord> &nodes);
// For a retired raft id. If the node is a member under another raft id, its disk was rolled back.
[[nodiscard]] JoinRefusal refusal_of_retired(const Applicant &applicant,
					     const std::vector<NodeRecord> &nodes);

[[nodiscard]] std::expected<Admission, JoinRefusal>
admit(const Applicant &applicant, const std::vector<NodeRecord> &nodes,
      const std::function<bool(const NodeRecord &)> &is_alive);

} // namespace neuwerk::cluster
