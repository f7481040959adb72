// The thread of the policy writes and the control thread: who works when.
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

TEST_CASE("while an order waits, the control thread works, and the order sees what it did")
{
	ControlThread control;
	PolicyWriter writer(control.loop);
	int state = 0; // TSan sees whoever touches it out of turn
	const auto answer = writer.call([&]() -> Result<int> {
		state = 1;
		const auto waited = writer.wait_for([&] {
			return control.loop.call([&]() -> Result<> {
				state++;
				return {};
			});
		});
		return waited ? Result<int>(state) : tl::unexpected(waited.error());
	});
	CHECK(answer == 2);
}

TEST_CASE("what was ordered before the end is done, one after the other, and nothing later")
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
