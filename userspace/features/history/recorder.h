// Turns the events of the feed, and the open flows, into records.
#pragma once

#include "features/history/connections.h"
#include "features/history/flow_budget.h"
#include "features/status/status.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::daemon {

class FlowNames;

class HistoryRecorder {
public:
	HistoryRecorder(Context &context, Dns &dns, Status &status, history::Aggregator &aggregator);
	// Call it regularly, from one thread.
	void scan_flows_if_due();
	// Records the names and bytes of the open flows, within a bounded time. Safe from every thread.
	void refresh(const std::optional<Network> &clients); // before a search
	void record_last_bytes();                            // before a stop

private:
	// A large flow table is scanned less often.
	static constexpr Duration scan_pause_min = std::chrono::minutes(1),
				  scan_pause_per_flow = std::chrono::milliseconds(5);
	// Searches spend at most a tenth of the time on scans. In a larger table, they must name the clients.
	static constexpr Duration refresh_time = std::chrono::milliseconds(300),
				  last_scan_time = std::chrono::seconds(1);
	static constexpr int refresh_pause_factor = 9;
	static constexpr std::uint64_t refresh_limit_count = 5000; // flows

	[[nodiscard]] history::Record record_of(const dataplane::TrafficEvent &event,
						bool is_inbound = false);
	// Returns whether it has read all flows. Without `flow_names`, it does not wait for the control
	// thread.
	bool scan_flows(const v1::ListFlowsRequest &question, const FlowNames *flow_names,
			const std::function<bool()> &goes_on);
	void set_rule(history::Record &record, const ConnectionHistory::Key &key, std::uint32_t generation);
	void on_flow(const telemetry::FlowChange &change);
	void on_batch_end(std::uint64_t lost_count);
	void on_denial(const telemetry::DenialRecord &denial);
	void on_query(const telemetry::AnsweredQuery &query);
	void on_request(const telemetry::ProxiedRequest &ended);

	Context &context_;
	Dns &dns_;
	Status &status_;
	history::Aggregator &aggregator_;
	ConnectionHistory connections_;
	std::mutex budget_mutex_;
	FlowBudget budget_;
	Instant scan_due_;
	std::mutex refresh_mutex_;
	Instant refresh_due_;
	std::mutex query_mutex_; // for the next two members
	// It is reused, so that a query allocates nothing.
	history::Record query_{.kind = history::Kind::dns, .hostname_source = history::NameSource::observed};
	std::pair<int, int> type_and_rcode_{-1, -1}; // of query_.detail
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
