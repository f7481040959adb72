// Tests how the leader measures the time for which members are silent or unreachable.
#include "cluster/raft/reachability.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cluster;
using consensus::NodeId;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

struct Watch {
	Attendance attendance;
	consensus::Status status{.self = 1, .role = consensus::Role::leader, .leader = 1, .term = 5};
	std::vector<PeerStatus> peers;
	ManualClock clock;

	Watch()
	{
		for (const NodeId id : {1, 2, 3})
			status.members.push_back({id, {}});
		for (const NodeId id : {2, 3}) {
			PeerStatus peer{};
			peer.node = id;
			peer.connected = true;
			peers.push_back(peer);
		}
		status.last_index = 10;
		look();
	}
	void look()
	{
		attendance.look(status, peers, clock.now());
	}
	void pass(Duration time, Duration step = milliseconds(200))
	{
		for (Duration passed{}; passed < time; passed += step) {
			clock.advance(step);
			look();
		}
	}
	[[nodiscard]] Situation now() const
	{
		Situation now{.status = status, .nodes = {}, .reachable = {}};
		attendance.add_to(now);
		return now;
	}
};

} // namespace

TEST_CASE("an unreachable member is silent after seconds, lost after minutes, and recovers on return")
{
	Watch watch;
	watch.peers[1].connected = false;
	watch.pass(silence_min - milliseconds(200));
	CHECK(watch.now().heard == std::set<NodeId>{1, 2, 3});
	watch.pass(milliseconds(200));
	CHECK(watch.now().heard == std::set<NodeId>{1, 2});
	CHECK(watch.now().lost.empty());
	watch.pass(lost_after - silence_min);
	CHECK(watch.now().lost == std::set<NodeId>{3});
	watch.peers[1].connected = true;
	watch.pass(milliseconds(200));
	CHECK(watch.now().lost.empty());
	watch.peers[1].connected = false; // a reconnection restarts the count
	watch.pass(lost_after - seconds(1));
	CHECK(watch.now().lost.empty());
}

TEST_CASE("an unreachable member that still sends is not silent: it may have a new address")
{
	Watch watch;
	watch.peers[1].connected = false;
	for (int second = 0; second < 400; second++) {
		watch.peers[1].received++;
		watch.pass(seconds(1));
	}
	CHECK(watch.now().heard.contains(3));
	CHECK(watch.now().lost.contains(3)); // its vote is no use to a leader that does not reach it
}

TEST_CASE("a leader that was just elected or was paused counts no absence for that time")
{
	Watch watch;
	watch.peers[1].connected = false;
	watch.pass(lost_after - seconds(1));
	SUBCASE("elected again")
	{
		watch.status.term++;
		watch.pass(seconds(2));
		CHECK(watch.now().heard.contains(3));
	}
	SUBCASE("another one led meanwhile")
	{
		watch.status.role = consensus::Role::follower;
		watch.look();
		watch.status.role = consensus::Role::leader;
		watch.pass(seconds(2));
		CHECK(watch.now().heard.contains(3));
	}
	SUBCASE("frozen for an hour")
	{
		watch.peers[0].connected = false;
		watch.pass(minutes(60), minutes(60));
		CHECK(watch.now().heard.contains(2));
		CHECK(watch.now().lost == std::set<NodeId>{3}); // by the second that was missing
		return;
	}
	CHECK(watch.now().lost.empty());
}

TEST_CASE("a member that keeps up has the entries that the log had a second ago")
{
	Watch watch;
	CHECK(watch.now().due == 10);
	watch.status.last_index = 50;
	watch.pass(milliseconds(800));
	CHECK(watch.now().due == 10);
	watch.pass(milliseconds(1200));
	CHECK(watch.now().due == 50);
}
