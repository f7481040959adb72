// Tests the watcher against an API server in memory.
#include "features/kubernetes/watcher.h"

#include <doctest/doctest.h>

#include <future>

namespace neuwerk::kubernetes {

TEST_CASE("members outlast a failure for the grace time, and no longer")
{
	using namespace std::chrono_literals;
	ManualClock clock;
	std::atomic<bool> has_members = false;
	std::promise<void> second_list;
	int list_count = 0;
	const auto serve = [&](const api::OutboundRequest &request) -> Result<api::OutboundResponse> {
		if (request.on_data)
			return api::OutboundResponse{403, R"({"message":"forbidden"})"};
		if (++list_count == 1)
			return api::OutboundResponse{
				200, R"({"kind":"PodList","metadata":{"resourceVersion":"1"},"items":[)"
				     R"({"metadata":{"name":"web"},"status":{"podIP":"10.0.0.5"}}]})"};
		if (list_count == 2)
			second_list.set_value();
		return api::OutboundResponse{403, R"({"message":"forbidden"})"};
	};
	// The watcher's thread reads the clock only until its state is `failing`.
	Watcher watcher({{"east", "shop"},
			 clock,
			 [] {
				 return Credentials{"https://api.example", "", "token"};
			 },
			 [&](const sets::SharedList &list) { has_members = list != nullptr; },
			 serve});
	second_list.get_future().wait();
	CHECK(watcher.status().error.starts_with("status 403: forbidden"));
	clock.advance(59s);
	watcher.expire_after(60s);
	CHECK(has_members);
	clock.advance(1s);
	watcher.expire_after(60s);
	CHECK_FALSE(has_members);
	CHECK(watcher.status().state == WatchStatus::State::expired);
}

TEST_CASE("the next request waits as long as Retry-After says")
{
	const SystemClock clock;
	std::vector<Instant> times;
	std::promise<Duration> pause;
	const auto serve = [&](const api::OutboundRequest &) {
		times.push_back(clock.now());
		if (times.size() == 2)
			pause.set_value(times[1] - times[0]);
		return api::OutboundResponse{429, "", {}, 2};
	};
	const Watcher watcher({{"east", "shop"},
			       clock,
			       [] { return Credentials(); },
			       [](const sets::SharedList &) {},
			       serve});
	CHECK(pause.get_future().get() >= std::chrono::seconds(2));
}

} // namespace neuwerk::kubernetes
