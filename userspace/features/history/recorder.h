// Turns the events of the feed, and the open flows, into records.
#pragma once

#include "features/history/answered_names.h"
#include "features/history/connections.h"
#include "features/history/flow_budget.h"
#include "features/status/status.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::daemon {

class HistoryRecorder {
public:
	HistoryRecorder(Context &context, Dns &dns, Status &status, history::Aggregator &aggregator);
	// Call it regularly, from one thread.
	void scan_flows_if_due();

private:
	// A large flow table is scanned less often.
	static constexpr Duration scan_pause_min = std::chrono::minutes(1),
				  scan_pause_per_flow = std::chrono::milliseconds(5);

	[[nodiscard]] history::Record record_of(const dataplane::TrafficEvent &event,
						bool is_inbound = false);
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
	std::mutex answers_mutex_; // for the next three members
	// Many names share an address, so a connection gets the one that its own client asked for.
	AnsweredNames answers_;
	history::Record query_{
		.kind = history::Kind::dns};         // It is reused, so that a query allocates nothing.
	std::pair<int, int> type_and_rcode_{-1, -1}; // of query_.detail
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
