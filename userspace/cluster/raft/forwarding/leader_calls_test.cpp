// Tests when a request to a former leader is cancelled.
#include "cluster/raft/forwarding/leader_calls.h"

#include <doctest/doctest.h>

#include <atomic>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

constexpr bool retryable = true;

// Node 1 is this one; the requests go to 2.
struct Members {
	std::atomic<consensus::NodeId> leader = 2;
	std::atomic<bool> is_heard = true;
	std::atomic<int> looks = 0, given_up = 0;
	LeaderCalls calls;

	explicit Members(Duration timeout)
	    : calls({.leader = [this] { return leader.load(); },
		     .is_heard =
			     [this](consensus::NodeId) {
				     looks++;
				     return is_heard.load();
			     },
		     .timeout = timeout})
	{
	}
	void await_looks(int count) const
	{
		while (looks < count)
			std::this_thread::yield();
	}
	void await_end() const
	{
		while (given_up == 0)
			std::this_thread::yield();
	}
	[[nodiscard]] auto give_up()
	{
		return [this] { given_up++; };
	}
};

} // namespace

TEST_CASE("a request to a silent leader is cancelled when another node leads, not before")
{
	Members members(std::chrono::hours(1));
	const LeaderCalls::Call call(members.calls, 2, retryable, members.give_up());
	members.is_heard = false;
	members.leader = 0; // it may come back
	members.await_looks(3);
	CHECK(members.given_up == 0);
	members.leader = 3;
	members.await_end();
	const LeaderCalls::Call late(members.calls, 2, retryable, members.give_up());
	while (members.given_up < 2)
		std::this_thread::yield();
}

TEST_CASE("a former leader that is connected may answer until the timeout")
{
	for (const bool has_ended : {false, true}) {
		Members members(has_ended ? Duration::zero() : std::chrono::hours(1));
		const LeaderCalls::Call call(members.calls, 2, retryable, members.give_up());
		members.leader = 3;
		if (has_ended)
			members.await_end();
		else
			members.await_looks(3);
		CHECK(members.given_up == has_ended);
	}
}

TEST_CASE("a request that cannot be retried waits while the old leader is connected")
{
	Members members(Duration::zero());
	const LeaderCalls::Call call(members.calls, 2, !retryable, members.give_up());
	members.leader = 3;
	while (members.looks < 3 && members.given_up == 0)
		std::this_thread::yield();
	CHECK(members.given_up == 0);
	members.is_heard = false;
	members.await_end();
}

TEST_CASE("without a new leader, only a request to a silent leader is cancelled after the timeout")
{
	Members members(Duration::zero());
	const LeaderCalls::Call call(members.calls, 2, retryable, members.give_up());
	members.leader = 0;
	members.await_looks(3);
	CHECK(members.given_up == 0);
	members.is_heard = false;
	members.await_end();
}

TEST_CASE("a request that has ended is not cancelled")
{
	Members members(std::chrono::hours(1));
	{
		const LeaderCalls::Call call(members.calls, 2, retryable, members.give_up());
	}
	const LeaderCalls::Call other(members.calls, 3, retryable, members.give_up());
	members.is_heard = false; // and 2 leads
	members.await_end();
	CHECK(members.given_up == 1);
}
