// Tests the schedule and the stored versions of a feed, with a publisher in memory and a manual clock.
#include "features/feeds/repository.h"

#include "base/text.h"
#include "store/records/records.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

namespace neuwerk::feeds {

namespace {

constexpr std::int64_t start_ms = 1'800'000'000'000, minute_ms = 60'000;
constexpr const char *unreadable_lines = "a b\nc d\ne f\ng h\ni j\n";

std::string hosts_up_to(int count)
{
	std::string all;
	for (int number = 0; number < count; number++)
		all += text('h', number, ".example.com\n");
	return all;
}

struct Publisher {
	void add(const std::string &url = "https://lists.example/list?key=sesame")
	{
		REQUIRE(repository.put({"list", url}, std::nullopt, "test"));
	}
	Status reply(
		api::OutboundResponse response, const std::function<void()> &meanwhile = [] {})
	{
		REQUIRE(repository.refresh(repository.get("list").value(),
					   {.fetch = [&](const api::OutboundRequest &) {
						   meanwhile();
						   return response;
					   }}));
		return repository.get("list").value_or(StoredFeed()).status;
	}
	[[nodiscard]] std::int64_t wait_ms() const
	{
		const StoredFeed feed = repository.get("list").value();
		return feed.status.due_ms(feed.definition, now_ms) - now_ms;
	}
	[[nodiscard]] std::size_t enforced_count() const
	{
		std::size_t count = 0;
		if (const sets::SharedList list = ContentStore(*store, "list").load(nullptr).value())
			for (const sets::Part &part : std::span(list->parts).first(sets::bucket_count))
				count += part.lines().size();
		return count;
	}
	[[nodiscard]] std::vector<state::Record> records(std::string_view prefix = "feeds/") const
	{
		return store->list(prefix).value();
	}

	state::TemporaryStore store;
	std::int64_t now_ms = start_ms;
	Result<> fits;
	Repository repository{{*store,
			       {"k", std::string(32, 'k')},
			       "node",
			       [this] { return now_ms; },
			       [] { return std::vector<Network>(); },
			       [this](const auto &, const auto &) { return fits; },
			       [](const auto &) { return Result<>(); }}};
};

} // namespace

TEST_CASE_FIXTURE(Publisher, "the pause doubles after each failure, up to the interval")
{
	add();
	CHECK(wait_ms() == 0);
	for (const std::int64_t minutes : {1, 2, 4, 8, 16, 32, 60, 60}) {
		reply({503});
		CHECK(wait_ms() == minutes * minute_ms);
	}
	CHECK(reply({200, hosts_up_to(1)}).failure_count == 0);
	CHECK(wait_ms() == 60 * minute_ms);
	now_ms -= 365 * 24 * 60 * minute_ms;
	CHECK(wait_ms() <= 0);
}

TEST_CASE_FIXTURE(Publisher, "the publisher's rate holds after a failure and for an operator")
{
	add("https://www.spamhaus.org/drop/drop_v4.json");
	reply({503});
	CHECK(wait_ms() == 60 * minute_ms);
	reply({429, "", {}, 7200});
	CHECK(wait_ms() == 120 * minute_ms);
	CHECK(repository.request_download("list", false, "test").error().kind == ErrorKind::conflict);
	CHECK(repository.request_download("list", true, "test"));
	CHECK(wait_ms() == 0);
	CHECK_FALSE(
		Definition::of_request("drop", R"({"url":"https://www.spamhaus.org/x","interval_secs":60})"));
}

TEST_CASE_FIXTURE(Publisher, "one changed entry writes one part, and old parts are deleted")
{
	add();
	reply({200, hosts_up_to(5000)});
	const std::vector<state::Record> before = records(records::key::feed_parts);
	reply({200, hosts_up_to(5001)});
	const std::vector<state::Record> after = records(records::key::feed_parts);
	CHECK(after.size() == before.size());
	CHECK(std::ranges::count_if(after, [&](const state::Record &part) {
		      return std::ranges::count(before, part.key, &state::Record::key) == 0;
	      }) == 1);
	CHECK(enforced_count() == 5001);
	REQUIRE(repository.erase("list", "test"));
	CHECK(records().empty());
}

TEST_CASE_FIXTURE(Publisher, "a first version is enforced with a warning, however many lines it loses")
{
	add();
	reply({503});
	const Status status = reply({200, hosts_up_to(5) + unreadable_lines});
	REQUIRE(status.hold_reason.empty());
	CHECK(enforced_count() == 5);
	CHECK(status.enforced.warnings.back().starts_with(
		"only a part of the list is usable: 5 of its 10 items are skipped, the first at position 6"));
	CHECK(reply({200, hosts_up_to(6) + unreadable_lines}).hold_reason.empty());
	CHECK(enforced_count() == 6);
}

TEST_CASE_FIXTURE(Publisher, "an update that loses many lines is held, until that share is approved")
{
	add();
	reply({200, hosts_up_to(7)});
	SUBCASE("from the same source") {}
	SUBCASE("from another source")
	{
		add("https://other.example/list");
	}
	CHECK(reply({200, hosts_up_to(5) + unreadable_lines})
		      .hold_reason.starts_with(
			      "5 of its 10 items are skipped, the first at position 6: 'a b'"));
	CHECK(enforced_count() == 7);
	REQUIRE(repository.approve("list", "", "test"));
	CHECK(reply({200, hosts_up_to(6) + unreadable_lines}).hold_reason.empty());
	CHECK(enforced_count() == 6);
}

TEST_CASE_FIXTURE(Publisher, "a first version that an earlier release has held is downloaded again in full")
{
	add();
	const Status held{.validators = {"tag", ""}, .hold_reason = "5 of its 10 items are skipped"};
	REQUIRE(store->write({{state::put(text(records::key::feed_statuses, "list"), held.json())}, "test"}));
	const auto serve = [](const api::OutboundRequest &request) {
		return request.headers.empty() ? api::OutboundResponse{200, hosts_up_to(5) + unreadable_lines}
					       : api::OutboundResponse{304};
	};
	REQUIRE(repository.refresh(repository.get("list").value(), {.fetch = serve}));
	CHECK(enforced_count() == 5);
}

// OpenCTI-Platform/opencti#5681, OpenCTI-Platform/connectors#7604
TEST_CASE("TAXII pages follow either next or the date, and a page that repeats ends the download")
{
	const std::string url = "https://taxii.example/collections/1/objects/?added_after=";
	std::vector<std::string> asked;
	const auto serve = [&](const api::OutboundRequest &request) {
		asked.push_back(request.url.substr(url.size()));
		api::OutboundResponse page{200, asked.size() == 1 ? R"({"more":true,"next":"2"})"
								  : R"({"more":true})"};
		page.headers["x-taxii-date-added-last"] = "2026+00";
		return page;
	};
	CHECK(download({"list", url + "2020&limit=5"}, {}, {.fetch = serve}).pages.error().what ==
	      "the server repeats page 2");
	CHECK(asked == std::vector<std::string>{"2020&limit=5", "2020&limit=5&next=2", "2026%2B00&limit=5"});
}

TEST_CASE_FIXTURE(Publisher, "a held version is dropped when the list recovers")
{
	add();
	reply({200, hosts_up_to(100)});
	CHECK(reply({200, hosts_up_to(10)}).hold_reason == "it shrinks from 100 to 10 entries");
	CHECK(reply({200, hosts_up_to(2000)}).hold_reason == "it grows from 100 to 2000 hostnames");
	CHECK(enforced_count() == 100);
	CHECK(reply({200, hosts_up_to(90)}).hold_reason.empty());
	CHECK(repository.approve("list", "", "test").error().kind == ErrorKind::conflict);
	CHECK(enforced_count() == 90);
}

TEST_CASE_FIXTURE(Publisher, "the sample of a held version has its entries, and reads no more than it needs")
{
	const auto sampled = [this](std::size_t entry_count) {
		const sets::Parts parts = repository.sample_held("list", entry_count).value();
		std::size_t count = 0;
		for (const sets::Part &part : parts)
			count += part.lines().size();
		return count;
	};
	add();
	reply({200, hosts_up_to(100)});
	CHECK(sampled(20) == 0);
	reply({200, hosts_up_to(10)});
	CHECK(sampled(20) == 10);
	reply({200, hosts_up_to(2000)});
	CHECK(sampled(20) >= 20);
	CHECK(sampled(20) < 100);
}

TEST_CASE_FIXTURE(Publisher, "an approval applies only to the version that was reviewed")
{
	add();
	reply({200, hosts_up_to(100)});
	const std::string reviewed = reply({200, hosts_up_to(10)}).held.id,
			  newer = reply({200, hosts_up_to(11)}).held.id;
	CHECK_FALSE(repository.approve("list", reviewed, "test"));
	CHECK(repository.approve("list", newer, "test"));
	CHECK(enforced_count() == 11);
}

TEST_CASE_FIXTURE(Publisher, "a preview serves the first download from a publisher that limits the rate")
{
	const Definition feed{"preview", "https://www.spamhaus.org/drop/drop.txt"};
	REQUIRE(repository
			.preview(feed, {.fetch =
						[](const auto &) {
							return api::OutboundResponse{200, hosts_up_to(3)};
						}})
			.pages);
	add(feed.url);
	reply({503});
	CHECK(enforced_count() == 3);
}

TEST_CASE_FIXTURE(Publisher, "a list that does not fit changes nothing")
{
	add();
	reply({200, hosts_up_to(10)});
	fits = fail(ErrorKind::resource_exhausted, "too many");
	CHECK(reply({200, hosts_up_to(11)}).error == "the list was refused: too many");
	CHECK(enforced_count() == 10);
}

TEST_CASE_FIXTURE(Publisher, "a download is discarded if its feed was changed or deleted meanwhile")
{
	add();
	reply({200, hosts_up_to(10)}, [this] { add("https://other.example/list"); });
	CHECK(enforced_count() == 0);
	CHECK(wait_ms() == 0);
	reply({200, hosts_up_to(10)}, [this] { REQUIRE(repository.erase("list", "test")); });
	CHECK(records().empty());
}

TEST_CASE("an edit keeps the other settings, and sends no stored header to another server")
{
	Publisher list;
	Definition feed{.name = "list",
			.url = "https://lists.example/a",
			.headers = {"Key: sesame"},
			.format = "plain",
			.severity = "high"};
	REQUIRE(list.repository.put(feed, std::nullopt, "test"));
	const auto edit = [&](std::string_view json) {
		return list.repository.edit("list", json, std::nullopt, "test");
	};
	CHECK(edit(R"({"url": "https://lists.example/b", "format": "auto", "include_subdomains": true})"));
	CHECK_FALSE(edit(R"({"url": "https://other.example/b"})"));
	CHECK_FALSE(edit(R"({"threat_severity": "low", "interval_secs": 0})"));
	CHECK_FALSE(list.repository.edit("list", R"({"threat_severity": "low"})", std::nullopt, "test",
					 [] { return Result<>(fail(ErrorKind::conflict, "stale")); }));
	feed.url = "https://lists.example/b";
	feed.format = "";
	feed.includes_subdomains = true;
	CHECK(list.repository.get("list")->definition == feed);
	CHECK(edit(R"({"url": "https://other.example/b", "headers": []})"));
	CHECK(list.repository.edit("none", "{}", std::nullopt, "test").error().kind == ErrorKind::not_found);
}

} // namespace neuwerk::feeds
