// Derives the built-in checks of /ready, in their fixed order, from plain values.
#pragma once

#include "controller/modes/raft/cluster_health.h"
#include "controller/component/component.h"
#include "controller/host/packet_route.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// Compares the enforced policy with the stored one.
struct Replication {
	std::uint64_t have = 0, want = 0; // revisions, as this node knows them
	std::string reason;               // why they differ; empty: under way
	std::string unread;               // why `want` may be out of date; empty: it is not
};

struct HealthInputs {
	std::string poller_error; // empty: the poller answers
	std::string missing;      // empty: the data ports have what they need
	bool policy_ready;
	std::uint32_t generation;
	bool draining;
	std::vector<std::string> detached; // interfaces without an XDP program
	std::uint64_t flow_lines_used;
	std::uint64_t flow_lines;
	std::optional<ClusterHealth> cluster = {}; // nullopt: standalone
	Replication replication = {};
	StorageHealth storage = {};
	bool is_unwritten = false; // No policy was ever written, so the built-in deny is active.
	EgressStatus egress_status = {};
	std::string port_fault = {}; // why a data port is not as it should be
};

[[nodiscard]] std::vector<Check> checks_of(const HealthInputs &inputs);
[[nodiscard]] bool is_ready(const std::vector<Check> &checks);
// A node without data ports may be ready, but never for packets.
void leave_out_ports(std::vector<Check> &checks);

// Selects the checks that packets depend on, for /ready/dataplane.
[[nodiscard]] std::vector<Check> dataplane_checks(const std::vector<Check> &checks);
// Selects the checks without which a node must not hold the gateway address, for /ready/failover.
[[nodiscard]] std::vector<Check> failover_checks(const std::vector<Check> &checks);

// {"ready":true,"checks":[{"name":"…","ok":true,"detail":null}]}: the detail of a gating check that is ok is
// null, unless it warns.
[[nodiscard]] std::string to_json(const std::vector<Check> &checks);

// Renders two gauges for each check, and one for the failure tolerance of the cluster.
[[nodiscard]] std::string to_metrics(const std::vector<Check> &checks);

} // namespace neuwerk::daemon
