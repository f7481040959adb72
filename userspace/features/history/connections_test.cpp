// Tests that the records of a connection have each of its bytes once.
#include "features/history/connections.h"
#include "features/history/flow_budget.h"

#include <doctest/doctest.h>

using namespace neuwerk;

TEST_CASE("a short connection has one record, and a long one has a record for each active minute")
{
	using Rows = std::vector<std::array<std::int64_t, 3>>; // minute, count and bytes
	using neuwerk::daemon::ConnectionHistory;
	history::Aggregator aggregator(100, 0);
	ConnectionHistory connections(aggregator, 0);
	const auto describe = [] { return history::Record(); };
	const auto reading = [](std::int64_t minute, std::int64_t bytes) {
		return ConnectionHistory::Reading{{}, 0, minute * history::minute_ms, bytes, 0};
	};
	const auto rows = [&] {
		Rows all;
		for (const history::Record &record : aggregator.take())
			all.push_back({record.position.time_ms / history::minute_ms, record.amounts.count,
				       record.amounts.bytes_out});
		return all;
	};
	connections.on_start({}, {});
	connections.on_open(reading(0, 5), describe);
	connections.on_end(reading(0, 7), describe);
	CHECK(rows() == Rows{{0, 1, 7}});

	connections.on_start({}, {});
	for (int scan = 0; scan < 10; scan++) {
		connections.on_open(reading(2, 100), describe);
		connections.end_scan();
	}
	connections.on_end(reading(20, 130), describe);
	connections.on_open(reading(19, 120), describe); // The scan has read it before its end.
	CHECK(rows() == Rows{{0, 1, 0}, {2, 0, 100}, {20, 0, 30}});

	ConnectionHistory restarted(aggregator, 30 * history::minute_ms);
	restarted.on_open(reading(31, 500), describe);
	restarted.on_end(reading(32, 550), describe);
	CHECK(rows() == Rows{{32, 0, 50}});
}

TEST_CASE("a flood of flows is summed, and uses no budget of another client")
{
	neuwerk::daemon::FlowBudget budget;
	history::Aggregator aggregator(100, 0);
	int recorded = 0;
	for (int number = 0; number < 50'000; number++)
		recorded += budget.admit(ipv4(1), 5000, {1}) ? 1 : 0;
	CHECK(recorded == 2000);
	CHECK(budget.admit(ipv4(2), 5000, {1}));
	budget.flush(aggregator);
	CHECK(aggregator.take().at(0).amounts.count == 48'000);
	CHECK(budget.admit(ipv4(1), 6000, {1}));
}
