// Tests the event feed. A link names the report of the same fault in another event bus.
#include "telemetry/events/event_feed.h"

#include "base/broadcast.h"

#include <doctest/doctest.h>

#include <future>
#include <thread>

namespace neuwerk::telemetry {

namespace {

struct Feed {
	void send(char letter)
	{
		feed.publish([&] { return letter; });
	}
	Subscription record()
	{
		return feed.subscribe<char>("recorder", [this](char letter) { seen += letter; });
	}
	EventFeed feed;
	std::string seen;
};

} // namespace

TEST_CASE_FIXTURE(Feed, "an event is built once, and only if a subscriber wants it")
{
	int builds = 0, sum = 0;
	bool is_wanted = false;
	const auto build = [&] { return ++builds; };
	const auto add = [&](int number) { sum += number; };
	const auto other_type = record();
	feed.publish(build);
	const auto first = feed.subscribe<int>("first", add, [&] { return is_wanted; });
	feed.publish(build);
	CHECK(builds == 0);
	is_wanted = true;
	const auto second = feed.subscribe<int>("second", add);
	feed.publish(build);
	CHECK(builds == 1);
	CHECK(sum == 2);
	CHECK(seen.empty());
}

// https://github.com/KeesCBakker/Strongly-Typed-Events-for-TypeScript/issues/9
TEST_CASE_FIXTURE(Feed, "a handler unsubscribes itself and another subscriber, and the rest get the event")
{
	Subscription first, second;
	first = feed.subscribe<char>("once", [&, mark = std::make_shared<char>('!')](char) {
		first.reset();
		second.reset();
		seen += *mark;
	});
	second = record();
	const auto third = record();
	send('a');
	send('b');
	CHECK(seen == "!ab");
}

TEST_CASE_FIXTURE(Feed, "unsubscribing waits for a delivery on another thread")
{
	std::promise<void> entered, released;
	auto subscription = feed.subscribe<char>("busy", [&](char) {
		entered.set_value();
		released.get_future().wait();
	});
	const std::jthread publisher([&] { send('a'); });
	entered.get_future().wait();
	const auto ended = std::async(std::launch::async, [&] { subscription.reset(); });
	while (feed.has_subscriber<char>())
		std::this_thread::yield();
	CHECK(ended.wait_for(std::chrono::milliseconds(20)) == std::future_status::timeout);
	released.set_value();
}

// https://github.com/asaskevich/EventBus/issues/35
TEST_CASE_FIXTURE(Feed, "a handler publishes and subscribes without a deadlock")
{
	Subscription added;
	const auto relay = feed.subscribe<char>("relay", [&](char letter) {
		if (letter != 'a')
			return;
		added = record();
		send('b');
	});
	send('a');
	CHECK(seen == "b");
}

// https://github.com/OffchainLabs/prysm/pull/13329
TEST_CASE_FIXTURE(Feed, "a stalled handler or a full queue does not hold up the events of other threads")
{
	std::promise<void> entered, released;
	const auto stalled = feed.subscribe<int>("stalled", [&](int) {
		entered.set_value();
		released.get_future().wait();
	});
	const std::jthread publisher([&] { feed.publish([] { return 1; }); });
	entered.get_future().wait();
	Broadcast<char> queue({1, Overflow::drop_newest});
	const auto idle_reader = queue.subscribe();
	const auto stream = feed.subscribe<char>("stream", [&](char letter) { queue.publish(letter); });
	const auto recorder = record();
	for (const char letter : {'a', 'b', 'c'})
		send(letter);
	CHECK(seen == "abc");
	CHECK(queue.lost() == 2);
	released.set_value();
}

// https://github.com/medikoo/event-emitter/issues/2
TEST_CASE_FIXTURE(Feed, "a handler that throws stays subscribed, and the others get the event")
{
	const auto faulty = feed.subscribe<char>("faulty", [&](char) {
		seen += '!';
		throw std::runtime_error("expected by the test");
	});
	const auto recorder = record();
	send('a');
	send('b');
	CHECK(seen == "!a!b");
}

TEST_CASE_FIXTURE(Feed, "subscribers are limited, and the slot of an ended subscription is reused")
{
	Subscriptions all;
	while (all.size() < EventFeed::subscriber_limit_count)
		all.push_back(record());
	CHECK_THROWS_AS(record(), std::length_error);
	all.clear();
	all.push_back(record());
	send('a');
	CHECK(seen == "a");
}

TEST_CASE_FIXTURE(Feed, "a subscriber gets every event while others subscribe and unsubscribe")
{
	constexpr std::size_t event_count = 50'000;
	const auto recorder = record();
	std::atomic<bool> is_done = false;
	const std::jthread publisher([&] {
		for (std::size_t each = 0; each < event_count; each++)
			send('a');
		is_done = true;
	});
	while (!is_done) {
		std::string local;
		const auto brief = feed.subscribe<char>("brief", [&](char letter) { local += letter; });
	}
	CHECK(seen.size() == event_count);
}

} // namespace neuwerk::telemetry
