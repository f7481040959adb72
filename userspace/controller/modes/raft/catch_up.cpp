// Repeats a read barrier until it succeeds or times out.
#include "controller/modes/raft/catch_up.h"

namespace neuwerk::daemon {

using namespace std::chrono_literals;

void catch_up(const CatchUp &steps)
{
	constexpr Duration period = 20ms;
	std::future<bool> answer = steps.ask();
	const Instant start = steps.now();
	Instant now = start, leader_seen = start;
	while (now - start < catch_up_timeout && now - leader_seen < steps.leader_timeout) {
		if (answer.wait_for(0s) == std::future_status::ready) {
			if (answer.get())
				return;
			answer = steps.ask();
		}
		if (!steps.wait(period))
			return;
		now = steps.now();
		if (steps.knows_leader())
			leader_seen = now;
	}
}

} // namespace neuwerk::daemon
