// Front door of observe/: what happened, kept for people: audit findings, telemetry, wiretap flows, archives.
//
//   counts of XDP, once a second ─┐              ┌─► audit.db: findings, hits per group and hour;
//   events of the poller ─────────┼─► Observer ──┤   one transaction per flush()
//   flows of the poller, if tapped ┘             └─► wiretap subscribers
//
// Node-local: nothing of this is replicated. Safe from every thread. Its owner calls flush() once a second.
#pragma once

#include "base/broadcast.h"
#include "base/clock.h"
#include "base/result.h"
#include "dataplane/events/traffic_event.h"
#include "neuwerk/v1/dataplane.pb.h"
#include "policy/model/packet.h"
#include "telemetry/events/hostname.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace neuwerk::observe {

struct Finding {
	// dns_deny, l4_deny, tls_deny, icmp_deny, auth_sso; ours: nat_exhausted, admission_deny, blocked
	std::string type;
	std::string policy_id;
	std::string source_group;
	std::optional<std::string> hostname, dst_ip, fqdn, sni;
	std::optional<std::uint32_t> dst_port, proto, icmp_type, icmp_code, query_type;
	std::int64_t first_seen_s, last_seen_s; // Unix time
	std::uint64_t count;
	std::vector<std::string> node_ids;
	// Ours.
	std::string rule;                        // that denied last; empty: a default
	std::uint64_t revision;                  // of the policy that denied last
	std::string enforced_since;              // by the node that denied last, RFC 3339; empty: not known
	std::vector<std::string> sample_src_ips; // at most 8
	bool audited;                            // allowed, although a rule in audit mode denies it
	std::string resolved_ip = {};            // one address that an audited query received
	std::string reason = {}, detail = {};    // of the last tls_deny: inspection/reason.h, and its cause
	std::vector<std::string> sample_workloads = {}; // at most 8: "namespace/pod" or "node/name"
	std::vector<std::string> sample_requests = {};  // such as "GET /a"; see finding.h
	// Those of sample_src_ips that have resolved `fqdn`. For the others it is only a name of the address.
	std::vector<std::string> fqdn_resolved_by = {};
	// Of a dns_deny: the servers' ports that clients have sent with the name to the explicit proxy port.
	std::vector<std::uint16_t> sample_ports = {};
};

// Denials with the same key are one finding. API clients see the key in `audit_links`.
[[nodiscard]] std::string dedup_key(const Finding &finding);

struct FindingQuery {
	// OR within, AND across; empty: all; compared without case.
	std::vector<std::string> policy_ids, types, source_groups;
	std::optional<std::int64_t> since_s, until_s;
	std::uint32_t limit = 500; // 1 to 10000
	std::vector<Network> sources = {};
	std::vector<std::string> names = {};                             // entries as in match.hosts
	std::vector<std::pair<std::uint16_t, std::uint16_t>> ports = {}; // first to last
	std::vector<Network> destinations = {};
};

struct GroupHits {
	std::string group;
	std::uint64_t current_24h, previous_24h;
};

// JSON arrays of the items of §5.8 and §5.9, every key present.
[[nodiscard]] std::string to_json(const std::vector<Finding> &findings);
[[nodiscard]] std::string to_json(const std::vector<GroupHits> &hits);

struct Options {
	std::string directory; // audit.db
	std::string node_id;   // UUID
	std::uint64_t audit_limit_bytes = std::uint64_t{100} << 20;
	std::function<std::int64_t()> now_ms; // Unix time
	// Which revision and policy id a generation belongs to, and since when it is enforced.
	std::function<std::tuple<std::uint64_t, std::string, std::string>(std::uint32_t generation)>
		policy_of;
	std::function<telemetry::Hostname(const dataplane::TrafficEvent &)> name_for = {};
	std::function<std::string(const Address &, Instant)> workload_of = {}; // empty: none
	std::function<std::string(const model::Packet &)> hint_for = {};       // the detail of an l4_deny
};

// One record of the wiretap (spec §7).
struct FlowReport {
	bool ended;
	std::string json;
	model::Packet packet; // for filters
	std::string hostname; // empty: unknown
};

class Observer {
public:
	static constexpr std::size_t pending_limit_count = 16'384; // findings between two flushes
	static constexpr std::size_t sample_limit_count = 1'024;   // named samples between two flushes
	static constexpr std::size_t group_limit_count = 4'096;    // hits between two flushes
	static constexpr std::size_t tapped_limit_count = 65'536;  // flows whose updates are followed
	static constexpr std::size_t feed_limit_count = 1'024;     // reports that wait for one subscriber
	static constexpr std::int64_t report_interval_ms = 1'000;  // of one flow
	static constexpr int telemetry_hours = 49;                 // kept

	// A restart finds what was flushed. A damaged file is set aside (storage/), and a new one begun.
	// While none can be opened, everything stays in memory, and each flush() tries again.
	[[nodiscard]] static std::unique_ptr<Observer> open(const Options &options);
	~Observer(); // flushes

	// From the poller's stream; group_name and rule_name are filled. Denials on the stream are samples:
	// they name more sources, on_denied counts. Never waits for a disk: what does not fit is lost and
	// counted. `count`: so many flows like this one started or ended.
	void on_event(const dataplane::TrafficEvent &event, std::uint64_t count = 1);
	void on_proxied(std::string_view group, std::uint64_t count);

	// `packet_count` packets like `last` since the call before; last.kind says which (denied, audited,
	// flow_denied, no_port, table_full).
	void on_denied(const dataplane::TrafficEvent &last, std::uint64_t packet_count);

	struct NameDenial {
		std::string_view name, group, rule;
		Address client;
		std::uint16_t query_type;
		std::uint32_t generation;
		bool is_audited;
		std::uint16_t server_port = 0; // if it is known
	};
	void on_name_denied(const NameDenial &denial);
	// Tells which addresses a client has received. `query` need not be a denial.
	void on_answer(const NameDenial &query, std::span<const Address> addresses);

	// While this is off, no denial becomes a finding. Telemetry still counts.
	void record_findings(bool is_on);

	// A flow as it stands now; reported when it moved and its last report is a second old. Only of use
	// while somebody listens.
	void on_flow(const v1::Flow &flow);
	[[nodiscard]] bool is_tapped() const;

	// Writes what is pending, in one transaction (none when nothing is). On an error it stays pending.
	[[nodiscard]] Result<> flush();

	// Why audit.db is not open; empty: it is.
	[[nodiscard]] std::string missing() const;

	// As of the last flush. Unavailable while audit.db is not open.
	[[nodiscard]] Result<std::vector<Finding>> findings(const FindingQuery &query) const;
	[[nodiscard]] Result<std::vector<GroupHits>> telemetry() const;

	[[nodiscard]] std::uint64_t lost_count() const;        // denials and hits that did not fit
	[[nodiscard]] std::uint64_t transaction_count() const; // since open
	[[nodiscard]] Result<std::uint64_t> finding_count() const;

	using WiretapFeed = Broadcast<FlowReport>::Subscription; // keeps the newest feed_limit_count reports
	[[nodiscard]] std::shared_ptr<WiretapFeed> tap();        // listens until the feed is destroyed

private:
	struct State;
	explicit Observer(std::unique_ptr<State> state);
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::observe
