// Tests that a subscriber receives the newest snapshot, at once and then periodically.
#include "api/members/snapshot_feed.h"

#include <doctest/doctest.h>

#include <atomic>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

struct Bench {
	std::mutex mutex;
	std::condition_variable changed;
	int rendered_count = 0;
	SnapshotFeed feed{[this] {
				  const std::lock_guard lock(mutex);
				  changed.notify_all();
				  return "picture " + std::to_string(++rendered_count);
			  },
			  std::chrono::milliseconds(1)};

	void await(int count)
	{
		std::unique_lock lock(mutex);
		REQUIRE(changed.wait_for(lock, std::chrono::seconds(20),
					 [&] { return rendered_count >= count; }));
	}
	static std::string next(StreamSource &stream)
	{
		std::string event;
		while (event.empty()) {
			event = stream.take();
			std::this_thread::yield();
		}
		return event;
	}
};

} // namespace

TEST_CASE_FIXTURE(Bench, "a subscriber gets a snapshot at once, then newer ones, never one twice")
{
	const auto stream = feed.watch();
	const std::string first = next(*stream);
	CHECK(first.starts_with("data: picture "));
	CHECK(first.ends_with("\n\n"));
	CHECK(next(*stream) != first);
	CHECK_FALSE(stream->ended());
}

TEST_CASE_FIXTURE(Bench, "a late or slow subscriber gets only the newest snapshot")
{
	const auto slow = feed.watch();
	await(5);
	const std::string seen = next(*slow);
	CHECK(seen.find("picture") == seen.rfind("picture"));
	CHECK(seen != "data: picture 1\n\n");
}

TEST_CASE_FIXTURE(Bench, "a new snapshot wakes the server of a stream")
{
	std::atomic<int> wake_count = 0;
	const auto stream = feed.watch();
	stream->on_ready([&] { wake_count++; });
	while (wake_count < 2)
		std::this_thread::yield();
	CHECK_FALSE(stream->take().empty());
}
