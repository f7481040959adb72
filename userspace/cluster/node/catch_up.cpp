// Repeats a read barrier until it succeeds or times out.
#include "cluster/node/catch_up.h"

namespace neuwerk::daemon {

using namespace std::chrono_literals;

void catch_up(const CatchUp &steps)
{
	constexpr Duration period = 20ms;
	std::future<bool> answer = steps.ask();
	Duration waited{}, leaderless{};
	while (waited < catch_up_timeout && leaderless < steps.leader_timeout) {
		if (answer.wait_for(0s) == std::future_status::ready) {
			if (answer.get())
				return;
			answer = steps.ask();
		}
		if (!steps.wait(period))
			return;
		waited += period;
		leaderless = steps.knows_leader() ? Duration{} : leaderless + period;
	}
}

} // namespace neuwerk::daemon
