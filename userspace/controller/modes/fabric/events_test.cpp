// Tests the registration of topics and the event feed, on a node without a fabric.
#include "controller/modes/fabric/events.h"

#include "base/temporary_directory.h"
#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct EventsFixture {
	EventsFixture()
	{
		const auto check = [](const EventRequest &request, EmittedEvent &) {
			return request.subject == "bad" ? fail(ErrorKind::conflict, "refused") : Result<>();
		};
		log.add_kind({.topic = "lock", .lifted_by = "unlock"});
		events.add_topics(
			{{.name = "lock", .check = check}, {"unlock"}, {.name = "own", .is_internal = true}});
		log.start();
	}
	[[nodiscard]] std::size_t lock_count() const
	{
		return log.read(
			[&](const Restrictions &all) { return all.all_active("lock", log.now_ms()).size(); });
	}

	TemporaryDirectory folder;
	Links links;
	EventLog log{folder.path(), [] { return 1'800'000'000'000; }};
	FabricEvents events{links, log};
};

} // namespace

TEST_CASE_FIXTURE(EventsFixture, "a user can emit only public topics whose check passes, and custom topics")
{
	for (const char *topic : {"own", "unknown", "custom.X"}) {
		const auto refused = events.emit({topic, "a"});
		REQUIRE_FALSE(refused);
		CHECK(refused.error().what ==
		      "topic: it is lock, unlock, or custom. and a name in lower case");
	}
	CHECK_FALSE(events.emit({"lock", "bad"}));
	CHECK(events.emit({"custom.x", "bad"}));
	CHECK(events.broadcast({{"own", "a"}}));
	CHECK(events.counts() == std::map<std::string, std::uint64_t>{{"custom", 1}, {"own", 1}});
}

TEST_CASE_FIXTURE(EventsFixture, "local events of the same millisecond apply in their order")
{
	for (const bool locks : {true, false, true}) {
		REQUIRE(events.emit({locks ? "lock" : "unlock", "a"}));
		CHECK(lock_count() == (locks ? 1 : 0));
	}
}

TEST_CASE("a slow subscriber of the feed receives the number of lost events")
{
	EventFeed feed;
	const auto stream = feed.subscribe();
	CHECK(stream->take() == ": subscribed\n\n");
	for (int number = 0; number < 5; number++)
		feed.publish("f", {"custom.x", text("n", number),
				   std::string(EventFeed::queue_limit_bytes / 2, 'x')});
	const std::string body = stream->take();
	CHECK(body.contains(R"("subject":"n1")"));
	CHECK(body.ends_with("}\n\nevent: lost\ndata: 3\n\n"));
	CHECK(stream->take().empty());
}
