// What is watched expires once, and not after it is gone.
#include "cluster/raft/forwarding/watchdog.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_CASE("what takes too long expires, the earliest first; what ended before does not")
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
