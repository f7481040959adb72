// Tests the description and the backoff of pending startup tasks.
#include "controller/component/pending_tasks.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("each pending task has its own backoff, which doubles up to a limit")
{
	PendingTasks unfinished;
	Duration last = unfinished.failed("API", "its port is taken");
	CHECK(last == PendingTasks::first_pause);
	for (int i = 0; i < 20; i++) {
		const Duration next = unfinished.failed("API", "its port is taken");
		CHECK(next == std::min(last * 2, PendingTasks::longest_pause));
		last = next;
	}
	CHECK(last == PendingTasks::longest_pause);
	CHECK(unfinished.failed("metrics", "no address") == PendingTasks::first_pause);
}

TEST_CASE("a task is listed until it succeeds, and its backoff restarts when it fails again")
{
	PendingTasks unfinished;
	CHECK(unfinished.summary().empty());
	(void)unfinished.failed("metrics", "no address");
	(void)unfinished.failed("API", "its port is taken");
	(void)unfinished.failed("API", "no certificate");
	CHECK(unfinished.summary() == "API: no certificate; metrics: no address");
	unfinished.done("API");
	CHECK(unfinished.summary() == "metrics: no address");
	unfinished.done("metrics");
	CHECK(unfinished.summary().empty());
	CHECK(unfinished.failed("API", "no certificate") == PendingTasks::first_pause);
}
