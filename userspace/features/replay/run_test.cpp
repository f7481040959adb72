// Tests what a replay counts, and that it names every part of the history that it did not see.
#include "features/replay/run.h"

#include "base/address.h"
#include "base/temporary_directory.h"
#include "base/text.h"

#include <doctest/doctest.h>

namespace neuwerk::replay {

namespace {

using history::Kind, history::Record, history::Verdict;

constexpr std::int64_t start_s = 1'800'000'000, end_s = start_s + 86'400;
constexpr std::string_view
	web = "{id: web, action: allow, match: {hosts: ['*'], proto: tcp, dst_ports: [443]}}",
	block = "{id: block, action: deny, match: {hosts: [.ads.test]}}, ";

Side side_of(std::string_view rules, std::string_view more = "")
{
	const auto policy = policy::parse(text("default_policy: deny\nsource_groups: [{id: office, mode: "
					       "enforce, sources: {cidrs: [10.0.0.0/8]}, rules: [",
					       rules, "]}]\n", more),
					  policy::Syntax::yaml);
	REQUIRE_MESSAGE(policy, policy.error().what);
	return {*policy, policy::compile(*policy, {}, {}).value()};
}

Record visit(std::uint32_t client, std::string name, std::int64_t count = 1,
	     Verdict verdict = Verdict::allowed)
{
	return {.position = {1000 * (start_s + 600)},
		.client = ipv4(0x0a000000 + client),
		.verdict = verdict,
		.protocol = 6,
		.address = ipv4(0xc0000201),
		.port = 443,
		.hostname = std::move(name),
		.amounts = {count}};
}

// Each reading takes a tenth of the time of a step.
struct SlowClock : Clock {
	[[nodiscard]] Instant now() const override
	{
		return Instant() + history::search_time / 10 * reading_count++;
	}
	mutable int reading_count = 0;
};

struct StoredNode {
	explicit StoredNode(std::vector<Record> records, bool has_older = true)
	{
		if (has_older)
			records.emplace_back(visit(9, "old.ads.test")).position.time_ms =
				1000 * (start_s - 600);
		for (std::int64_t id = 0; Record & record : records)
			record.position.id = ++id;
		REQUIRE(database.write(records, 1000 * end_s));
	}

	[[nodiscard]] Histories as_own()
	{
		return {[this](const auto &query) { return query(database); },
			[](const auto &, const auto &) {
				return boost::json::object{{"node_errors", boost::json::array()}};
			}};
	}
	[[nodiscard]] Histories as_other()
	{
		return {{}, [this](const std::string &query, const auto &take) {
				const auto items = history::digest(database, {.since_ms = 1000 * start_s},
								   query.substr(query.rfind('=') + 1), clock);
				for (boost::json::value item : items.value()) {
					item.as_object()["node"] = "b";
					take(boost::json::parse(boost::json::serialize(item)));
				}
				return boost::json::object{{"node_errors", errors}};
			}};
	}

	TemporaryDirectory directory;
	history::Database database = history::Database::open(directory / "history.db", 64 << 20).value();
	ManualClock clock;
	boost::json::array errors;
};

Run blocking()
{
	return {side_of(web), side_of(text(block, web)), start_s, end_s, "Today"};
}

std::string finished(Run run, const Histories &histories, const char *key = "sentences")
{
	for (int count = 0; count < 100 && !run.is_finished(); count++)
		run.step(histories, SlowClock());
	REQUIRE(run.is_finished());
	return boost::json::serialize(run.report().at(key));
}

} // namespace

TEST_CASE("all names of a shared address decide on a connection that shows none")
{
	const auto only = [](std::string_view name) {
		return text("{id: one, action: allow, match: {hosts: [", name, "]}}");
	};
	const NamesAt shared = [](const model::Packet &) {
		return std::vector<std::string>{"a.test", "b.ads.test"};
	};
	constexpr std::string_view all = "{id: all, action: allow, match: {}}";
	const auto is_listed = [&](const Record &record, std::string_view base, std::string_view draft) {
		StoredNode node({record});
		return finished({side_of(base), side_of(draft), start_s, end_s, "Today", shared},
				node.as_other(), "items") != "[]";
	};
	CHECK_FALSE(is_listed(visit(1, ""), all, only("a.test")));
	CHECK(is_listed(visit(1, ""), all, only("c.test")));
	CHECK(is_listed(visit(1, ""), only("a.test"), only("c.test")));
	Record inferred = visit(1, "a.test");
	inferred.hostname_source = history::NameSource::client_lookup;
	CHECK_FALSE(is_listed(inferred, all, text(block, all))); // Its server name was not read.
	inferred.port = 22;
	CHECK(is_listed(inferred, all, text(block, all)));
}

TEST_CASE("a replay counts only what the draft changes, on this node and on another")
{
	Record query = visit(3, "ads.test", 2), sum = visit(3, "", 1500);
	query.kind = Kind::dns;
	sum.is_aggregate = true;
	Record lost = sum; // It has no client.
	lost.client = {};
	Record earlier = visit(4, "a.ads.test"); // An older policy has allowed it, and both deny it.
	earlier.port = 22;
	StoredNode node({visit(1, "a.ads.test", 200), visit(1, "a.ads.test", 11),
			 visit(2, "ads.test", 1, Verdict::audited), visit(2, "news.test"),
			 visit(5, "ads.test", 1, Verdict::denied), query, sum, lost, earlier});
	for (const Histories &histories : {node.as_own(), node.as_other()}) {
		CHECK(finished(blocking(), histories) ==
		      R"(["Today, 3 clients made 212 connections and 2 DNS queries that this would deny."])");
		CHECK(finished(blocking(), histories, "items")
			      .starts_with(
				      R"([{"effect":"deny","client":"10.0.0.1","kind":"connection","direction":"outbound","destination":"a.ads.test","protocol":"tcp","port":443,"rule":"office/block","count":211,)"));
		CHECK(finished(blocking(), histories, "gaps") ==
		      R"(["The history has too few details to evaluate 3,000 events."])");
		CHECK(finished({side_of(text(block, web)), side_of(web), start_s, end_s, "Today"},
			       histories) ==
		      R"(["Today, 1 client made 1 connection that this would allow."])");
	}
}

TEST_CASE("a replay that is cancelled names the records that it has not read")
{
	StoredNode node(std::vector(25, visit(1, "ads.test")));
	Run run = blocking();
	run.step(node.as_own(), SlowClock());
	CHECK_FALSE(run.is_finished());
	CHECK(run.report().at("records") == 10);
	CHECK(boost::json::serialize(run.report().at("gaps")) ==
	      R"(["The records of some clients of this node were not read."])");
	CHECK(finished(blocking(), node.as_own(), "records") == "25");
	CHECK(finished(blocking(), node.as_own(), "partial") == "false");
}

TEST_CASE("another node sends a large history in several digests, and a missing node is named")
{
	std::vector<Record> records;
	for (std::uint32_t number = 0; number < 1500; number++)
		records.push_back(visit(number % 7, text(std::string(60, 'a'), '.', std::string(60, 'b'), '.',
							 number, ".ads.test")));
	StoredNode node(records, false);
	Run run = blocking();
	run.step(node.as_other(), node.clock);
	CHECK_FALSE(run.is_finished());
	node.errors.push_back({{"node_id", "c"}, {"error", "timeout"}});
	run.step(node.as_other(), node.clock);
	REQUIRE(run.is_finished());
	const boost::json::object report = run.report();
	CHECK(report.at("would_deny").at("connections") == 1500);
	CHECK(report.at("items").as_array().size() == replay_listed_limit_count);
	CHECK(report.at("items_complete") == false);
	CHECK(boost::json::serialize(report.at("gaps")) ==
	      R"(["Node c did not answer: timeout.","The history of node b starts at 2027-01-15T08:10:00Z."])");
}

TEST_CASE("a stored event is evaluated with what the history knows of it")
{
	using enum Outcome::Effect;
	const std::string_view by_address = "{id: a, action: allow, match: {dst_ips: [192.0.2.1]}}";
	CHECK(Evaluator(side_of(by_address), side_of(""))
		      .evaluate(visit(1, "does-not-resolve.test"))
		      .effect == denied);

	Record inbound = visit(2, "");
	inbound.is_inbound = true;
	inbound.port = 22;
	const auto forward = [](std::string_view from) {
		return side_of("", text("inbound: [{id: ssh, from: [", from,
					"], proto: tcp, ports: [2022], forward_to: '10.0.0.2:22'}]"));
	};
	CHECK(Evaluator(forward("any"), forward("192.0.2.1")).evaluate(inbound).effect == none);
	CHECK(Evaluator(forward("any"), forward("192.0.2.9")).evaluate(inbound).effect == denied);

	Record request = visit(1, "api.test");
	request.kind = Kind::request;
	request.detail = "PUT /a: 200";
	const auto limited = [&](std::string_view limits) {
		return Evaluator(
			       side_of(web),
			       side_of(text("{id: api, action: allow, match: {hosts: [api.test], proto: tcp, "
					    "dst_ports: [443], tls: {mode: intercept, http: {request: {",
					    limits, "}}}}}")))
			.evaluate(request)
			.effect;
	};
	CHECK(limited("methods: [PUT]") == none);
	CHECK(limited("methods: [GET]") == denied);
	CHECK(limited("headers: {require_present: [x-key]}") == unknown);
}

} // namespace neuwerk::replay
