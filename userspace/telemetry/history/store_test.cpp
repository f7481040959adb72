// Tests floods, the size and age limits, faults of the disk and the clock, and searches across nodes.
#include "base/temporary_directory.h"
#include "base/text.h"
#include "telemetry/history/store.h"
#include "telemetry/history/summary.h"

#include <doctest/doctest.h>

#include <fstream>

using namespace neuwerk;
using namespace neuwerk::history;

namespace {

constexpr std::int64_t size_limit_bytes = Database::wal_room_bytes + (2 << 20);
constexpr Address quiet = ipv4(0x0a000002), noisy = ipv4(0x0a000003);

struct HistoryNode {
	explicit HistoryNode(std::uint64_t seed = 1) : aggregator(600, seed) {}

	void visit(const Address &client, const std::string &name, Verdict verdict = Verdict::allowed)
	{
		aggregator.add({.position = {now_ms},
				.client = client,
				.verdict = verdict,
				.hostname = name,
				.amounts = {1, 10, 20}});
	}
	void pass(std::int64_t time_ms)
	{
		now_ms += time_ms;
		clock.advance(std::chrono::milliseconds(time_ms));
		store.tick();
	}
	std::vector<Record> records(std::optional<Address> client)
	{
		std::vector<Record> found;
		const auto add = [&](const Record &record) {
			found.push_back(record);
			return true;
		};
		REQUIRE(store.read([&](Database &database) { return database.scan({client}, add); }));
		return found;
	}
	void search_into(Page &page, const Filter &filter, const Clock &timer)
	{
		REQUIRE(store.read([&](Database &database) {
			return search(database, filter, 7, timer).transform([&](const auto &items) {
				std::ranges::for_each(items, std::bind_front(&Page::add, &page));
			});
		}));
	}

	TemporaryDirectory folder;
	ManualClock clock;
	std::int64_t now_ms = 1'800'000'000'000;
	bool has_space = true;
	Aggregator aggregator;
	Store store{aggregator,
		    {folder / "history.db", size_limit_bytes, 30 * day_ms, clock, [this] { return now_ms; },
		     [this] { return has_space; }}};
};

// A search with this clock reads five records.
struct SlowClock final : Clock {
	[[nodiscard]] Instant now() const override
	{
		return time += search_time / 5;
	}
	mutable Instant time;
};

} // namespace

TEST_CASE_FIXTURE(HistoryNode, "a flood is aggregated with its exact count, and hides no other verdict")
{
	for (int number = 0; number < 5000; number++) {
		visit(noisy, text(number, ".test"), Verdict::denied);
		visit(noisy, "same.test");
		if (number == 1000)
			REQUIRE(records(noisy).size() == 602);
	}
	std::map<std::string, std::int64_t> counts;
	for (const Record &record : records(noisy))
		counts[record.hostname] = record.amounts.count;
	CHECK(counts.size() == 602);
	CHECK(counts["same.test"] == 5000);
	CHECK(counts[""] == 4400);
}

TEST_CASE_FIXTURE(HistoryNode, "events beyond the limit are summed in their own minute")
{
	for (int number = 0; number < 603; number++)
		visit(noisy, text(number, ".test"));
	now_ms += minute_ms; // The store has not begun the next minute yet.
	visit(noisy, "late.test");
	std::vector<std::int64_t> sums;
	for (const Record &record : aggregator.take())
		if (record.is_aggregate)
			sums.push_back(record.amounts.count);
	CHECK(sums == std::vector<std::int64_t>{3, 1});
}

TEST_CASE_FIXTURE(HistoryNode, "the size limit holds, and a flood displaces no record of another client")
{
	for (int number = 0; number < 500; number++)
		visit(quiet, text(number, ".test"));
	visit(noisy, "first.test");
	pass(2 * day_ms);
	std::uint32_t forged = 0;
	SUBCASE("from one client") {}
	SUBCASE("from forged addresses")
	{
		forged = 0x0a010000;
	}
	for (int minute = 0; minute < 80; minute++) {
		for (int number = 0; number < 600; number++)
			visit(forged != 0 ? ipv4(forged++) : noisy, text(number, std::string(200, 'x')));
		pass(minute_ms);
		REQUIRE(store.health().file_bytes <= size_limit_bytes);
	}
	CHECK(records(quiet).size() == 500);
	const std::vector<Record> all = records({});
	CHECK(all.size() > 3000);
	CHECK(all.front().position.time_ms == now_ms - minute_ms);
	CHECK(store.health().lost_count == 0);
}

TEST_CASE_FIXTURE(HistoryNode, "a known client is recorded while forged addresses fill the minute")
{
	aggregator.start_minute({quiet});
	for (std::uint32_t number = 0; number < 2 * Aggregator::record_limit_count; number++)
		visit(ipv4(0x0a010000 + number), "");
	visit(quiet, "late.test");
	const std::vector<Record> taken = aggregator.take();
	CHECK(taken.size() == Aggregator::record_limit_count + 2);
	CHECK(taken.back().hostname == "late.test");
}

TEST_CASE_FIXTURE(HistoryNode, "records expire by age, but not through a brief step of the clock")
{
	pass(0);
	for (int number = 0; number < 600; number++)
		visit(quiet, text(number, ".test"));
	pass(29 * day_ms);
	visit(quiet, "new.test");
	now_ms += 400 * day_ms;
	pass(minute_ms);
	pass(minute_ms);
	now_ms -= 400 * day_ms;
	pass(minute_ms);
	CHECK(records(quiet).size() == 601);
	pass(day_ms);
	CHECK(records(quiet).size() == 1);
}

TEST_CASE_FIXTURE(HistoryNode, "recording resumes after a damaged file and after a full disk")
{
	std::ofstream(folder / "history.db") << std::string(8192, 'x');
	pass(minute_ms);
	visit(quiet, "a.test");
	pass(minute_ms);
	has_space = false;
	visit(quiet, "lost.test");
	CHECK(records(quiet).size() == 1);
	CHECK(store.health().fault.ends_with("nearly full"));
	CHECK(store.health().lost_count == 1);
	has_space = true;
	visit(quiet, "b.test");
	CHECK(records(quiet).size() == 2);
	CHECK(store.health().fault.empty());
}

TEST_CASE_FIXTURE(HistoryNode, "pages have each match of two nodes once, also if one node runs out of time")
{
	HistoryNode other(2);
	for (int number = 0; number < 120; number++)
		for (HistoryNode *node : {static_cast<HistoryNode *>(this), &other}) {
			node->now_ms += number % 30 == 0 ? 1 : 0;
			node->visit(quiet, text(number, number % 3 == 0 ? ".other" : ".test"));
		}
	Filter filter{.name = "*.test"};
	std::vector<Position> found;
	for (bool has_more = true; has_more;) {
		Page page(7);
		search_into(page, filter, clock);
		other.search_into(page, filter, SlowClock());
		boost::json::object body = page.finish();
		for (const auto &item : body["items"].as_array())
			found.push_back({item.at("time_ms").as_int64(), item.at("id").as_int64()});
		has_more = !body["next"].is_null();
		if (has_more)
			filter.before = parse_cursor(body["next"].as_string()).value_or(Position());
	}
	CHECK(found.size() == 160);
	CHECK(std::ranges::adjacent_find(found, std::less_equal()) == found.end());
}

TEST_CASE_FIXTURE(HistoryNode, "the summaries of two nodes add up")
{
	visit(quiet, "a.test");
	visit(quiet, "b.test", Verdict::audited);
	Summary summary(now_ms - hour_ms, now_ms + hour_ms);
	REQUIRE(store.read([&](Database &database) { return summary.add(database, {}, clock); }));
	summary.add(summary.finish());
	const boost::json::value sum = summary.finish();
	CHECK(sum.at_pointer("/destinations/0/bytes_in") == 40);
	CHECK(sum.at_pointer("/denials/0/verdict") == "audited");
	CHECK(sum.at_pointer("/timeline/0/allowed") == 2);
}

TEST_CASE_FIXTURE(HistoryNode, "a summary says which of its lists is cut, also on another node")
{
	for (std::size_t number = 0; number <= Summary::listed_limit_count; number++)
		visit(quiet, text(number, ".test"));
	Summary own(now_ms - hour_ms, now_ms + hour_ms), sum = own, sum_of_earlier = own;
	REQUIRE(store.read([&](Database &database) { return own.add(database, {}, clock); }));
	boost::json::object sent = own.finish();
	sum.add(sent);
	sent.erase("destinations_complete");
	sent.erase("denials_complete");
	sum_of_earlier.add(sent);
	for (const Summary &each : {own, sum, sum_of_earlier}) {
		CHECK(each.finish().at("destinations_complete") == false);
		CHECK(each.finish().at("denials_complete") == true);
	}
}

TEST_CASE_FIXTURE(HistoryNode, "a client and its destination were last seen with the last packet")
{
	const std::int64_t start_ms = now_ms;
	const auto entry = aggregator.add({.position = {start_ms},
					   .client = quiet,
					   .protocol = 6,
					   .hostname = "a.test",
					   .hostname_source = NameSource::observed});
	CHECK(records(quiet).at(0).span_ms == 0);
	aggregator.add_to(entry, {0, 10, 10}, start_ms + 40'000);
	const Record stored = records(quiet).at(0);
	CHECK(stored.protocol == 6);
	CHECK(stored.hostname_source == NameSource::observed);
	Summary summary(now_ms - hour_ms, now_ms + hour_ms);
	REQUIRE(store.read([&](Database &database) {
		CHECK(database.clients(Database::Order::last_seen, 1).value().at(0).last_ms ==
		      start_ms + 40'000);
		return summary.add(database, {}, clock);
	}));
	CHECK(summary.finish().at("destinations").at(0).at("last_ms") == start_ms + 40'000);
}

TEST_CASE_FIXTURE(HistoryNode, "format 1 keeps the source of a name and the duration in the column protocol")
{
	visit(quiet, "a.test");
	REQUIRE(records(quiet).size() == 1);
	auto file = storage::Database::open({.path = folder / "history.db"}).value();
	REQUIRE(file.execute("UPDATE records SET protocol = 2621440518"));
	const Record stored = records(quiet).at(0);
	CHECK(stored.protocol == 6);
	CHECK(stored.hostname_source == NameSource::client_lookup);
	CHECK(stored.span_ms == 40'000);
}

TEST_CASE_FIXTURE(HistoryNode, "two pods that had one address in the same minute have their own records")
{
	for (const char *pod : {"ci/first", "ci/second"})
		aggregator.add({.position = {now_ms++}, .client = quiet, .workload = pod});
	CHECK(records(quiet).size() == 2);
	Summary own(now_ms - hour_ms, now_ms + hour_ms), all = own;
	REQUIRE(store.read([&](Database &database) { return own.add(database, {}, clock); }));
	all.add(own.finish());
	const boost::json::value sum = all.finish();
	CHECK(sum.at_pointer("/workloads/0/name") == "ci/second");
	CHECK(sum.at_pointer("/workloads/1/last_ms") == now_ms - 2);
}

TEST_CASE_FIXTURE(HistoryNode, "no text of a client becomes a formula or another row")
{
	visit(quiet, " =1+\"2\",3;@x\n\xff");
	boost::json::array items;
	items.emplace_back(to_json(records(quiet).at(0)));
	CHECK(to_csv(items).contains(R"(," '=1+""2"",3;'@x\n\ufffd",)"));
}
