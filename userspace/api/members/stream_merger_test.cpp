// Tests that a merged stream keeps events whole, reports gaps and resubscribes to a member that returns.
#include "api/members/stream_merger.h"

#include "api/http/server_fixture.h"

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

using Feed = FedStream::Feed;

// Sets up this node and member "b". The merger runs its rounds without a pause.
struct Bench {
	std::shared_ptr<Feed> own = std::make_shared<Feed>();
	std::mutex mutex;
	std::condition_variable changed;
	std::vector<std::shared_ptr<Feed>> of_b; // one per subscription
	std::optional<Error> refusal;
	int attempt_count = 0;
	int wake_count = 0;
	StreamMerger merger{[] { return std::vector<std::string>{"b"}; }, std::chrono::milliseconds(1)};

	std::shared_ptr<StreamSource> open()
	{
		auto stream = merger.merge(std::make_shared<FedStream>(own),
					   [this](const std::string &) { return subscribe(); });
		stream->on_ready([this] {
			const std::lock_guard lock(mutex);
			wake_count++;
			changed.notify_all();
		});
		return stream;
	}
	Result<std::shared_ptr<StreamSource>> subscribe()
	{
		const std::lock_guard lock(mutex);
		attempt_count++;
		changed.notify_all();
		if (refusal)
			return std::unexpected(*refusal);
		of_b.push_back(std::make_shared<Feed>());
		return std::make_shared<FedStream>(of_b.back());
	}
	std::shared_ptr<Feed> subscription(std::size_t number)
	{
		std::unique_lock lock(mutex);
		changed.wait_for(lock, std::chrono::seconds(20), [&] { return of_b.size() > number; });
		REQUIRE(of_b.size() > number);
		return of_b[number];
	}
	void await_attempts(int count)
	{
		std::unique_lock lock(mutex);
		REQUIRE(changed.wait_for(lock, std::chrono::seconds(20),
					 [&] { return attempt_count >= count; }));
	}
	// Calls take() on each wake-up, as the server does, until the text has arrived.
	std::string take_until(StreamSource &stream, std::string_view what)
	{
		std::string all;
		for (;;) {
			int seen = 0;
			{
				const std::lock_guard lock(mutex);
				seen = wake_count;
			}
			all += stream.take();
			if (all.contains(what))
				return all;
			std::unique_lock lock(mutex);
			if (!changed.wait_for(lock, std::chrono::seconds(20),
					      [&] { return wake_count > seen; }))
				return all;
		}
	}
};

} // namespace

TEST_CASE("a member's events appear between this node's, never inside one")
{
	Bench bench;
	const auto stream = bench.open();
	const auto b = bench.subscription(0);
	b->say("event: flow\nda");
	bench.own->say("data: own\n\n");
	CHECK(bench.take_until(*stream, "own\n\n") == "data: own\n\n");
	b->say("ta: b\n\ndata: half");
	CHECK(bench.take_until(*stream, "b\n\n") == "event: flow\ndata: b\n\n");
}

TEST_CASE("a broken member stream causes a gap, and resumes when the member returns")
{
	Bench bench;
	const auto stream = bench.open();
	bench.subscription(0)->say("data: last\n\n", true);
	CHECK(bench.take_until(*stream, "gap") == "data: last\n\nevent: gap\n"
						  R"(data: {"node_id":"b","reason":"its stream broke off"})"
						  "\n\n");
	bench.subscription(1)->say("data: again\n\n");
	CHECK(bench.take_until(*stream, "again\n\n") == "data: again\n\n");
	CHECK_FALSE(stream->ended());
}

TEST_CASE("an unreachable member causes one gap, however often it is tried")
{
	Bench bench;
	bench.refusal = Error{ErrorKind::unavailable, "no route"};
	const auto stream = bench.open();
	CHECK(bench.take_until(*stream, "gap") ==
	      "event: gap\ndata: {\"node_id\":\"b\",\"reason\":\"no route\"}\n\n");
	bench.await_attempts(5);
	CHECK(stream->take().empty());
	{
		const std::lock_guard lock(bench.mutex);
		bench.refusal = std::nullopt;
	}
	bench.subscription(0)->say("data: back\n\n");
	CHECK(bench.take_until(*stream, "back\n\n") == "data: back\n\n");
}

TEST_CASE("a stream with an oversized incomplete event is dropped")
{
	Bench bench;
	const auto stream = bench.open();
	const auto b = bench.subscription(0);
	b->say(std::string(unfinished_event_bytes + 1, 'x'));
	CHECK(!bench.take_until(*stream, "gap").contains('x'));
	b->await_release();
}

TEST_CASE("the merged stream ends with this node's stream, and releases those of the members")
{
	Bench bench;
	auto stream = bench.open();
	const auto b = bench.subscription(0);
	bench.own->say("", true);
	CHECK(stream->ended());
	stream = nullptr;
	b->await_release();
	bench.own->await_release();
}
