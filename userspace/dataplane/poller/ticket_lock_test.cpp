// Tests the workers' lock with threads that lock again at once.
#include "dataplane/poller/ticket_lock.h"

#include <doctest/doctest.h>

#include <mutex>
#include <thread>
#include <vector>

TEST_CASE("one thread at a time holds the ticket lock, and every waiting thread gets it")
{
	constexpr int thread_count = 4, turn_count = 100;
	neuwerk::dataplane::TicketLock lock;
	int sum = 0;
	std::vector<std::jthread> threads(thread_count);
	for (std::jthread &thread : threads)
		thread = std::jthread([&] {
			for (int turn = 0; turn < turn_count; turn++) {
				const std::lock_guard held(lock);
				const int before = sum;
				std::this_thread::yield();
				sum = before + 1;
			}
		});
	threads.clear();
	CHECK(sum == thread_count * turn_count);
}
