// Whether this node does its work: the checks of /ready, in their fixed order (spec/http-api §5.1, then
// ours), from plain facts.
#pragma once

#include "daemon/host/packet_way.h"
#include "daemon/member_clocks.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

struct Check {
	std::string name;
	bool ok;
	std::string detail;      // for an operator
	bool gating = true;      // false: shown, but /ready does not depend on it
	bool is_warning = false; // ok, but somebody should read the detail
	// Of check cluster, where there is one: further voters that may be lost.
	std::optional<std::size_t> losses_survived = {};
};

// What a member knows of its cluster (spec/cluster.md §2.9, §3.10). Empty faults: all is well.
struct ClusterFacts {
	std::string cluster, fault;
	std::string certificates, certificate_fault;
	bool certificate_warns = false; // it should have been renewed
	ClockFacts clock = {};
	std::uint64_t late_policy = 0; // revision that others have and that has not come in time; 0: none
	std::optional<std::size_t> losses_survived = {}; // of voters, from now on; nullopt: not known yet
	std::string loss_warning = {};                   // why none is; empty: one is
};

// Of the disk under paths.state, and the records on it.
struct StorageFacts {
	std::uint64_t free_bytes = 0, total_bytes = 0; // total 0: unknown
	std::uint64_t free_bytes_min = 0;              // below: no writes
	bool is_slow = false;
	std::string damage;          // empty: the records can be read
	bool is_open = true;         // false: this start has not come to them yet
	std::string unfinished = {}; // what this start could not do yet and tries again; empty: nothing
};

// The policy that the records say and the one that packets meet.
struct Replication {
	std::uint64_t have = 0, want = 0; // revisions, as this node knows them
	std::string reason;               // why they differ; empty: under way
	std::string unread;               // why `want` may be out of date; empty: it is not
};

// What this build has no engine for (the service plane) is never a reason not to be ready.
struct Circumstances {
	std::string poller_error; // empty: the poller answers
	std::string missing;      // empty: the data ports have what they need
	bool policy_ready;
	std::uint32_t generation;
	bool draining;
	std::vector<std::string> detached; // interfaces without an XDP program
	std::uint64_t flow_lines_used;
	std::uint64_t flow_lines;
	std::optional<ClusterFacts> cluster = {}; // nullopt: standalone
	Replication replication = {};
	StorageFacts storage = {};
	bool is_unwritten = false; // what is in force is the deny of before the first policy
	WayOut way_out = {};
	std::string port_fault = {}; // why a data port is not as it should be
};

[[nodiscard]] std::vector<Check> checks_of(const Circumstances &circumstances);
[[nodiscard]] bool is_ready(const std::vector<Check> &checks);
// A node without data ports may be ready, but never for packets.
void leave_out_ports(std::vector<Check> &checks);

// Of all checks, those that packets depend on (spec/cluster: /ready/dataplane).
[[nodiscard]] std::vector<Check> dataplane_checks(const std::vector<Check> &checks);

// {"ready":true,"checks":[{"name":"…","ok":true,"detail":null}]}: the detail of a gating check that is ok is
// null, unless it warns.
[[nodiscard]] std::string to_json(const std::vector<Check> &checks);

// A gauge of each check, and of the losses that a cluster survives, in Prometheus text format: for alerts
// that say why.
[[nodiscard]] std::string to_metrics(const std::vector<Check> &checks);

} // namespace neuwerk::daemon
