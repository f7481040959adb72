// Events on their way from the packet thread to those who watch.
#include "dataplane/poller/subscribers.h"

#include <doctest/doctest.h>

using namespace neuwerk::dataplane;
using namespace std::chrono_literals;

TEST_CASE("a full ring loses events and says how many; the packet thread never waits")
{
	EventRing ring;
	for (std::uint64_t i = 0; i < EventRing::capacity + 5; i++)
		ring.push({{{.time_ns = i}}});
	CHECK(ring.lost() == 5);
	for (std::uint64_t i = 0; i < EventRing::capacity; i++)
		REQUIRE(ring.pop()->record.event.time_ns == i);
	CHECK_FALSE(ring.pop());
}

namespace {

// Up to the event of this time: the times of those that came, and how many were said to be lost.
std::pair<std::vector<std::uint64_t>, std::uint64_t> read_until(Subscribers::Subscription &subscription,
								std::uint64_t last_ns)
{
	std::vector<std::uint64_t> times;
	std::uint64_t lost = 0;
	for (neuwerk::v1::EventBatch batch; times.empty() || times.back() < last_ns;) {
		REQUIRE(subscription.next(batch, 10s));
		unpack(batch, FlowEvents::each, [&](const neuwerk::v1::Event &event, std::uint64_t) {
			times.push_back(event.time_ns());
			lost += event.lost();
		});
	}
	return {times, lost};
}

} // namespace

TEST_CASE("every subscriber gets every event, in order")
{
	Subscribers subscribers;
	REQUIRE(subscribers.start());
	const auto first = subscribers.subscribe(), second = subscribers.subscribe();
	std::vector<std::uint64_t> sent;
	for (std::uint64_t i = 0; i < 3000; i++)
		subscribers.event({.time_ns = sent.emplace_back(i)}, {});
	subscribers.flush();
	for (const auto &subscription : {first, second})
		CHECK(read_until(*subscription, sent.back()) == std::pair{sent, std::uint64_t{0}});
	neuwerk::v1::EventBatch batch;
	CHECK_FALSE(first->next(batch, 0ms));
}

TEST_CASE("who does not keep up loses the oldest events and is told how many")
{
	Subscribers subscribers;
	REQUIRE(subscribers.start());
	const auto slow = subscribers.subscribe(), fast = subscribers.subscribe();
	constexpr std::uint64_t step = 5000, count = 8 * step;
	for (std::uint64_t i = 0; i < count; i++) {
		subscribers.event({.time_ns = i}, {});
		subscribers.flush();
		if (i % step == step - 1)
			REQUIRE(read_until(*fast, i).first.size() == step);
	}
	const auto [times, lost] = read_until(*slow, count - 1);
	CHECK(times.front() == lost);
	CHECK(times.size() == count - lost);
	CHECK(times.size() <= Subscribers::queue_limit_count);
	CHECK(times.size() > Subscribers::queue_limit_count - Subscribers::batch_limit_count);
	CHECK(subscribers.lost() == lost);
}

TEST_CASE("a subscriber learns of the events that did not fit in the ring")
{
	Subscribers subscribers;
	const auto subscription = subscribers.subscribe();
	for (std::uint64_t i = 0; i < EventRing::capacity + 5; i++)
		subscribers.event({.time_ns = i}, {});
	REQUIRE(subscribers.start());
	CHECK(read_until(*subscription, EventRing::capacity - 1).second == 5);
}

TEST_CASE("the details of a flow reach its event, and an older poller's batch has none")
{
	Subscribers subscribers;
	const auto subscription = subscribers.subscribe();
	subscribers.event({.kind = NW_EVENT_denied}, {});
	subscribers.event({.kind = NW_EVENT_flow_ended}, {.details = {0x0a02020a, NW_FLOW_INBOUND, 1500}});
	REQUIRE(subscribers.start());
	neuwerk::v1::EventBatch batch;
	REQUIRE(subscription->next(batch, 10s));
	neuwerk::v1::Event last;
	const auto keep = [&](neuwerk::v1::Event event, std::uint64_t) { last = std::move(event); };
	unpack(batch, FlowEvents::each, keep);
	CHECK(last.external_address() == "10.2.2.10");
	CHECK(last.direction() == "inbound");
	CHECK(last.duration_ms() == 1500);
	batch.clear_flow_details();
	unpack(batch, FlowEvents::each, keep);
	CHECK(last.external_address().empty());
}

// Other collectors lose bursts while they sleep: https://github.com/draios/sysdig/pull/1372
TEST_CASE("the first event leaves at once, and later ones with a full batch or at the stop")
{
	Subscribers subscribers(1h);
	const auto subscription = subscribers.subscribe();
	const auto send = [&](std::size_t count) {
		for (; count > 0; count--) {
			subscribers.event({.kind = NW_EVENT_flow_started}, {});
			subscribers.flush();
		}
	};
	const auto next_count = [&](std::chrono::milliseconds timeout) {
		neuwerk::v1::EventBatch batch;
		return subscription->next(batch, timeout) ? count_of(batch) : 0;
	};
	send(1);
	REQUIRE(subscribers.start());
	CHECK(next_count(10s) == 1);
	send(5);
	CHECK(next_count(20ms) == 0);
	send(Subscribers::batch_limit_count);
	CHECK(next_count(10s) == Subscribers::batch_limit_count);
	subscribers.stop();
	CHECK(next_count(10s) == 5);
	REQUIRE(subscription->ended());
	CHECK(next_count(1h) == 0);
}

TEST_CASE("a sample of a denial does not wait for the batch period")
{
	Subscribers subscribers(1h);
	REQUIRE(subscribers.start());
	const auto subscription = subscribers.subscribe();
	for (const __u8 kind : {NW_EVENT_flow_started, NW_EVENT_audited, NW_EVENT_denied}) {
		subscribers.event({.kind = kind}, {});
		subscribers.flush();
		neuwerk::v1::EventBatch batch;
		CHECK(subscription->next(batch, 10s));
	}
}
