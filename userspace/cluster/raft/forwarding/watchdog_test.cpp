// Tests that a watch expires once, and never after it is destroyed.
#include "cluster/raft/forwarding/watchdog.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_CASE("watches expire in the order of their deadlines, unless they are destroyed first")
{
	std::atomic<int> expired = 0, others = 0;
	{
		ForwardingWatchdog dog;
		const ForwardingWatchdog::Watch late(dog, std::chrono::hours(1), [&] { others++; });
		{
			const ForwardingWatchdog::Watch over(dog, std::chrono::hours(1), [&] { others++; });
		}
		const ForwardingWatchdog::Watch soon(dog, std::chrono::milliseconds(1), [&] { expired++; });
		while (expired == 0)
			std::this_thread::yield();
		const ForwardingWatchdog::Watch next(dog, std::chrono::milliseconds(1), [&] { expired++; });
		while (expired == 1)
			std::this_thread::yield();
	}
	CHECK(expired == 2);
	CHECK(others == 0);
}
