// Records the rule hits, the traffic history, the most frequent denials and the DNS queries of this node.
#pragma once

#include "controller/component/context.h"
#include "features/dns/name_lookup.h"
#include "features/status/node_monitor.h"
#include "features/status/query_log.h"
#include "telemetry/usage/rule_usage.h"
#include "telemetry/usage/traffic_history.h"

namespace neuwerk::daemon {

// Safe from every thread, unless a function says otherwise.
class TrafficRecorder {
public:
	static constexpr std::size_t metric_rule_limit_count = 500;
	// The file is written as a whole, so the pause grows by a second for each thousand rules.
	static constexpr Duration save_pause = std::chrono::seconds(30);

	TrafficRecorder(Context &context, NodeMonitor &node, const NameLookup &dns);

	void start(); // on the control thread
	// Call it once a second, from one thread that may wait for the disk.
	void tick(bool is_last);

	// Marks the rules of the open flows as used. Do not call it on the control thread.
	void note_open_flows();

	[[nodiscard]] usage::RuleCounts rule_counts();
	void add_metrics(MetricsPage &page) const;

	usage::TrafficHistory history;
	usage::Ranking denied_destinations, denied_clients;
	QueryLog queries;

private:
	void on_event(const dataplane::TrafficEvent &event, std::uint64_t count);
	void on_denied_packets(const dataplane::TrafficEvent &last, std::uint64_t count);
	void on_denied_query(const telemetry::DeniedQuery &denial);
	void sample();
	void update_rules();
	[[nodiscard]] std::int64_t now_s() const;
	[[nodiscard]] std::string file_path() const;

	Context &context_;
	NodeMonitor &node_;
	const NameLookup &dns_;
	usage::RuleUsage rules_;
	std::uint64_t saved_version_ = 0;
	Instant save_due_{};
	bool has_save_failed_ = false;
	std::atomic<std::uint64_t> denied_query_count_ = 0;
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
