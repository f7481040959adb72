// Tests the locking between the writer thread and the control thread.
#include "controller/policy/policy_writer.h"

#include <doctest/doctest.h>

#include <thread>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct ControlThread {
	EventLoop loop;
	std::thread thread{[this] { loop.run(); }};

	~ControlThread()
	{
		loop.stop();
		thread.join();
		loop.close();
	}
};

} // namespace

TEST_CASE("the control thread runs while a task waits, and the task sees its changes")
{
	ControlThread control;
	PolicyWriter writer(control.loop);
	int state = 0; // TSan reports an access without the lock.
	const auto answer = writer.call([&]() -> Result<int> {
		state = 1;
		const auto waited = writer.wait_for([&] {
			return control.loop.call([&]() -> Result<> {
				state++;
				return {};
			});
		});
		return waited ? Result<int>(state) : std::unexpected(waited.error());
	});
	CHECK(answer == 2);
}

TEST_CASE("tasks that were queued before finish() run in sequence, and later ones do not run")
{
	ControlThread control;
	PolicyWriter writer(control.loop);
	int done = 0;
	for (int i = 0; i < 10; i++)
		writer.post([&done, i] { done += done == i; });
	writer.finish();
	CHECK(done == 10);
	const auto refused = writer.call([]() -> Result<> { return {}; });
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::unavailable);
}
