// Tests that the records of a connection have one verdict, its name, and each of its bytes once.
#include "base/text.h"
#include "features/history/connections.h"
#include "features/history/flow_budget.h"

#include <doctest/doctest.h>

#include <numeric>

using namespace neuwerk;

namespace {

using history::NameSource, history::Verdict;
using neuwerk::daemon::ConnectionHistory;
using Denial = ConnectionHistory::Denial;
using Rows = std::vector<std::string>;

struct Connections {
	static ConnectionHistory::Event event(Verdict verdict, const std::string &name = "",
					      std::int64_t time_ms = 0, std::uint32_t generation = 1)
	{
		return {{},
			generation,
			{.position = {time_ms},
			 .verdict = verdict,
			 .hostname = name.empty() ? "guess" : name,
			 .hostname_source = name.empty() ? NameSource::client_lookup : NameSource::observed}};
	}
	static ConnectionHistory::Reading reading(std::int64_t minute, std::int64_t bytes,
						  const std::string &name = "")
	{
		return {{}, 0, minute * history::minute_ms, bytes, 0, name};
	}
	static history::Record describe()
	{
		return {.hostname = "later-guess"};
	}
	void start()
	{
		connections.on_start(event(Verdict::allowed));
	}
	void end(std::int64_t minute, std::int64_t bytes, const std::string &name = "")
	{
		connections.on_end(reading(minute, bytes, name), (minute + 1) * history::minute_ms, describe);
	}
	// Each has the minute, verdict, name, count and bytes of a stored record.
	Rows rows()
	{
		for (const history::Record &record : aggregator.take())
			stored[text(record.position.time_ms / history::minute_ms, ' ',
				    history::verdict_names.at(static_cast<std::size_t>(record.verdict)), ' ',
				    record.hostname)] += record.amounts;
		Rows all;
		for (const auto &[row, amounts] : stored)
			if (amounts.count != 0 || amounts.bytes_out != 0)
				all.push_back(text(row, ' ', amounts.count, ' ', amounts.bytes_out));
		return all;
	}

	history::Aggregator aggregator{100, 0};
	ConnectionHistory connections{aggregator, 0};
	std::map<std::string, history::Amounts> stored;
};

// Runs the steps in every order, and checks the records of each.
void check_every_order(const std::vector<std::function<void(Connections &)>> &steps, const Rows &expected)
{
	std::vector<std::size_t> order(steps.size());
	std::iota(order.begin(), order.end(), 0);
	do {
		// The first two are the start and the end, which come from one backlog.
		if (std::ranges::find(order, 0) > std::ranges::find(order, 1))
			continue;
		Connections test;
		std::string described;
		for (const std::size_t step : order) {
			steps[step](test);
			(void)test.rows();
			described += text(step);
		}
		CAPTURE(described);
		CHECK(test.rows() == expected);
	} while (std::ranges::next_permutation(order).found);
}

} // namespace

TEST_CASE_FIXTURE(Connections, "a record lasts until the last packet of its connection")
{
	start();
	connections.on_open({{}, 0, 40'000, 500, 0, "a.test"}, describe);
	const auto records = aggregator.take();
	const auto named = std::ranges::find(records, "a.test", &history::Record::hostname);
	REQUIRE(named != records.end());
	CHECK(named->position.time_ms == 0);
	CHECK(named->span_ms == 40'000);
}

TEST_CASE_FIXTURE(Connections, "an open connection has its bytes and its server name after a scan")
{
	start();
	CHECK(rows() == Rows{"0 allowed guess 1 0"});
	connections.on_open(reading(0, 5), nullptr);
	CHECK(rows() == Rows{"0 allowed guess 1 5"});
	connections.on_open(reading(0, 6, "shown"), nullptr);
	end(0, 7, "shown");
	CHECK(rows() == Rows{"0 allowed shown 1 7"});
}

TEST_CASE_FIXTURE(Connections,
		  "a long connection has a record for each active minute, and keeps its first name")
{
	start();
	for (int scan = 0; scan < 10; scan++) {
		connections.on_open(reading(2, 100), describe);
		connections.end_scan();
	}
	end(20, 130);
	connections.on_open(reading(19, 120), describe); // The scan has read it before its end.
	CHECK(rows() == Rows{"0 allowed guess 1 0", "2 allowed guess 0 100", "20 allowed guess 0 30"});
}

TEST_CASE_FIXTURE(Connections, "a restart records no byte twice")
{
	ConnectionHistory restarted(aggregator, 30 * history::minute_ms);
	restarted.on_open(reading(31, 500), describe);
	restarted.on_end(reading(32, 550), 33 * history::minute_ms, describe);
	CHECK(rows() == Rows{"32 allowed later-guess 0 50"});
}

TEST_CASE_FIXTURE(Connections, "a scanned flow counts its bytes once although many others follow")
{
	start();
	connections.on_open(reading(0, 5), nullptr);
	for (std::uint32_t number = 1; number <= 2 * ConnectionHistory::start_limit_count; number++)
		connections.on_start({{ipv4(number), {}, 0, 0, 0}, 1, {.hostname = "other"}});
	end(0, 7);
	CHECK(rows().at(0) == "0 allowed guess 1 7");
}

TEST_CASE("an audited connection has one record, in whatever order its events arrive")
{
	check_every_order(
		{&Connections::start, [](Connections &test) { test.end(0, 9, "shown"); },
		 [](Connections &test) { test.connections.on_audited(test.event(Verdict::audited)); },
		 [](Connections &test) {
			 test.connections.on_audited(test.event(Verdict::audited, "shown"));
		 },
		 [](Connections &test) { test.connections.on_open(test.reading(0, 4, "shown"), nullptr); }},
		{"0 audited shown 1 9"});
}

TEST_CASE("a connection with a denied server name is only denied, in whatever order its events arrive")
{
	check_every_order(
		{&Connections::start, [](Connections &test) { test.end(0, 9); },
		 [](Connections &test) {
			 test.connections.on_denied(test.event(Verdict::denied, "bad"), Denial::of_name);
		 },
		 [](Connections &test) { test.connections.on_audited(test.event(Verdict::audited)); },
		 [](Connections &test) { test.connections.on_open(test.reading(0, 4), nullptr); }},
		{"0 denied bad 1 9"});
}

TEST_CASE_FIXTURE(Connections, "a denial does not hide a connection that had passed")
{
	connections.on_start(event(Verdict::allowed, "", 2000));
	std::string name = "bad";
	SUBCASE("with another Host")
	{
		connections.on_denied(event(Verdict::denied, "bad", 2000), Denial::of_name);
		name = "good";
	}
	SUBCASE("under an earlier policy")
	{
		connections.on_denied(event(Verdict::denied, "bad", 2000, 2), Denial::of_name);
	}
	SUBCASE("before a block")
	{
		connections.on_denied(event(Verdict::denied, "bad", 2000), Denial::of_open_flow);
	}
	SUBCASE("long before")
	{
		connections.on_denied(event(Verdict::denied, "bad", 50'000), Denial::of_name);
	}
	SUBCASE("at its second attempt")
	{
		connections.on_denied(event(Verdict::denied, "bad", 1000), Denial::of_packet);
	}
	end(0, 9, name);
	CHECK(rows() == Rows{"0 allowed " + name + " 1 9", "0 denied bad 1 0"});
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
