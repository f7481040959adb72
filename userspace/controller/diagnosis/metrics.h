// Renders /metrics in the Prometheus text format. docs/reference/metrics.md explains each name.
#pragma once

#include "cluster/raft/transport/transport.h"
#include "store/consensus/consensus.h"
#include "controller/diagnosis/tally.h"
#include "dataplane/corridor.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

struct PollerNumbers {
	std::uint64_t active_flows;
	std::uint64_t ring_drops;
	std::uint64_t events_lost;
	std::uint64_t unresolved_next_hops;
	std::uint64_t translated_flows = 0;
	double nat_port_utilization = 0; // 0 to 1
	std::uint64_t allowed_names = 0, denied_names = 0;
};

// Describes the store, with values from consensus::Status and state::Store::Size.
struct StoreNumbers {
	bool is_leader;
	bool accepts_writes;
	std::uint64_t term, last_log_index, applied_index;
	std::uint64_t log_bytes, state_bytes, record_count;
	std::uint64_t leader_changes = 0, stalls = 0;
	consensus::WriteTimes writes = {};
};

struct PeerNumbers {
	std::string node_id;
	consensus::WriteTimes round_trips;
	std::array<std::uint64_t, cluster::peer_error_kinds> errors; // by cluster::PeerError
};

struct ClusterNumbers {
	std::vector<PeerNumbers> peers; // the other members
	double certificate_left_s = 0;
	double clock_offset_s = 0;
};

struct AuditNumbers {
	std::uint64_t findings;
	std::uint64_t lost;         // denials and hits that did not fit between two flushes
	std::uint64_t uncounted;    // denied packets that were counted for no finding
	std::uint64_t transactions; // of audit.db
};

struct Numbers {
	dataplane::VerdictCounts xdp;
	dataplane::VerdictCounts poller;
	std::uint32_t generation;
	std::uint64_t flow_lines;
	std::uint64_t flow_lines_used;
	std::optional<PollerNumbers> poller_numbers; // nullopt: the poller does not answer
	std::uint64_t poller_restarts;
	std::uint64_t policy_applies_ok;
	std::uint64_t policy_applies_failed;
	bool ready;
	std::uint64_t policy_committed = 0, policy_applied = 0; // revisions
	std::optional<StoreNumbers> store{};                    // nullopt: not open
	std::optional<ClusterNumbers> cluster{};                // nullopt: standalone
	std::optional<AuditNumbers> audit{};
	Tally::Snapshot tally{};
	std::int64_t dhcp_lease_expiry_s = 0; // Unix time; 0: no data port has a leased address
};

[[nodiscard]] std::string metrics_text(const Numbers &numbers);

inline constexpr const char *metrics_content_type = "text/plain; version=0.0.4";

} // namespace neuwerk::daemon
