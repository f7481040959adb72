// The Raft core through its C++ value: elections, changes of members, reads, snapshots, and what it refuses.
#include "store/consensus/core.h"
#include "store/consensus/core_cluster.h"

#include <doctest/doctest.h>

#include <set>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

using Commands = std::vector<std::string>;
using Outcome = Core::Outcome;

constexpr auto add_voter = MemberChange::Kind::add_voter;
constexpr auto add_learner = MemberChange::Kind::add_learner;
constexpr auto remove_member = MemberChange::Kind::remove;

// The election timeouts that a node draws while nobody answers it.
std::vector<std::uint64_t> timeouts_of(std::uint64_t seed)
{
	CoreCluster cluster({1, 2, 3});
	cluster.cut_off = {1, 2, 3};
	Core::seed(seed);
	// With pre-vote it would draw once for each term, and its term would not rise.
	auto core = Core::create({.self = 1, .applied = 1, .pre_vote = false}, cluster.disk(1));
	REQUIRE(core);
	cluster.nodes[1].core.emplace(std::move(*core));
	std::vector<std::uint64_t> drawn;
	for (int i = 0; i < 300; i++) {
		const std::uint64_t timeout = cluster.core(1).status().election_timeout_ticks;
		CHECK(timeout >= 20);
		CHECK(timeout < 40);
		if (drawn.empty() || drawn.back() != timeout)
			drawn.push_back(timeout);
		cluster.tick(1);
	}
	return drawn;
}

// Hands a message to a node that has to refuse it, and say why.
void refuses(Core &core, const Message &message, const char *why)
{
	CAPTURE(why);
	CHECK(core.step(message) == Outcome::refused);
	CHECK(core.why().find(why) != std::string::npos);
}

Message message_of(MessageKind kind)
{
	return {.kind = kind, .from = 2, .to = 1, .term = 2};
}

} // namespace

TEST_CASE("a sole voter elects itself and commits what it is given")
{
	CoreCluster cluster({9});
	REQUIRE(cluster.elect() == 9);
	CHECK(cluster.propose(9, "one") == Outcome::accepted);
	CHECK(cluster.propose(9, "two") == Outcome::accepted);
	CHECK(cluster.disk(9).commands == Commands{"one", "two"});
	const CoreStatus status = cluster.core(9).status();
	CHECK(status.hard == cluster.disk(9).hard);
	CHECK(status.hard == HardState{2, 9, 4}); // the no-op is entry 2
	CHECK(status.applied == 4);
	CHECK(status.persisted == 4);
	CHECK(status.is_promotable);
}

TEST_CASE("a restarted node carries on where its disk ended")
{
	CoreCluster cluster({9});
	cluster.elect();
	CHECK(cluster.propose(9, "one") == Outcome::accepted);
	cluster.start(9);
	CHECK(cluster.core(9).status().hard == cluster.disk(9).hard);
	CHECK(cluster.core(9).status().last_index == 3);
	cluster.elect();
	CHECK(cluster.propose(9, "two") == Outcome::accepted);
	CHECK(cluster.disk(9).commands == Commands{"one", "two"});
	CHECK(cluster.core(9).status().hard.term == 3);
}

TEST_CASE("what a leader is given is applied by all in the same order, also through a follower")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId follower = leader == 1 ? 2 : 1;
	CHECK(cluster.core(follower).status().leader == leader);
	CHECK(cluster.propose(leader, "one") == Outcome::accepted);
	CHECK(cluster.propose(follower, "two") == Outcome::accepted);
	cluster.tick(5); // a heartbeat tells the followers what is committed
	for (const NodeId id : {1, 2, 3})
		CHECK(cluster.disk(id).commands == Commands{"one", "two"});
	const auto progress = cluster.core(leader).progress(follower);
	REQUIRE(progress);
	CHECK(progress->matched == 4);
	CHECK(progress->state == Progress::State::replicate);
	CHECK(progress->is_recently_active);
	CHECK_FALSE(cluster.core(leader).progress(4));
}

TEST_CASE("held commits reach the followers with the next append, and no append is sent for them alone")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId follower = leader == 1 ? 2 : 1;
	cluster.core(leader).hold_commits(true);
	CHECK(cluster.propose(leader, "one") == Outcome::accepted);
	CHECK(cluster.disk(leader).commands == Commands{"one"});
	CHECK(cluster.disk(follower).commands.empty());
	CHECK(cluster.propose(leader, "two") == Outcome::accepted);
	CHECK(cluster.disk(follower).commands == Commands{"one"});
	cluster.core(leader).hold_commits(false);
	CHECK(cluster.propose(leader, "three") == Outcome::accepted);
	CHECK(cluster.disk(follower).commands == Commands{"one", "two", "three"});
}

TEST_CASE("a leader's loss costs no committed command, and what it alone holds is replaced when it returns")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId lost = cluster.elect();
	CHECK(cluster.propose(lost, "kept") == Outcome::accepted);
	cluster.cut_off = {lost};
	CHECK(cluster.propose(lost, "never committed") == Outcome::accepted);
	const NodeId next = cluster.elect();
	CHECK(next != lost);
	CHECK(cluster.propose(next, "after") == Outcome::accepted);
	cluster.tick(40);
	CHECK(cluster.core(lost).status().role != Role::leader); // it heard no majority
	const Term term = cluster.core(next).status().hard.term;
	CHECK(cluster.core(lost).status().hard.term < term); // pre-vote: alone it cannot raise it
	cluster.cut_off.clear();
	cluster.tick(40);
	CHECK(cluster.core(lost).status().leader == next);
	CHECK(cluster.core(next).status().hard.term == term); // its return disturbs nobody
	for (const NodeId id : {1, 2, 3})
		CHECK(cluster.disk(id).commands == Commands{"kept", "after"});
}

TEST_CASE("a learner is added, catches up and takes a voter's place by one joint change")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId leaving = leader == 3 ? 2 : 3;
	CHECK(cluster.propose(leader, "before") == Outcome::accepted);
	cluster.start(4); // knows nobody
	CHECK(cluster.change(leader, {{add_learner, 4}}) == Outcome::accepted);
	cluster.tick(10);
	cluster.core(leader).report_snapshot(4, true);
	CHECK(cluster.disk(4).commands == Commands{"before"});
	CHECK(cluster.disk(4).members.learners == std::vector<NodeId>{4});
	CHECK_FALSE(cluster.core(4).status().is_promotable);
	CHECK_FALSE(cluster.nodes[leader].was_joint);

	CHECK(cluster.change(leader, {{add_voter, 4}, {remove_member, leaving}}) == Outcome::accepted);
	cluster.tick(10);
	CHECK(cluster.nodes[leader].was_joint);
	CHECK_FALSE(cluster.core(leader).status().is_joint); // left by itself
	const Configuration now = cluster.core(4).configuration();
	CHECK(now == cluster.core(leader).configuration());
	CHECK(now.votes(4));
	CHECK_FALSE(now.holds(leaving));
	CHECK(cluster.core(4).status().is_promotable);
	CHECK(cluster.propose(leader, "after") == Outcome::accepted);
	cluster.tick(5);
	CHECK(cluster.disk(4).commands == Commands{"before", "after"});
	CHECK(cluster.disk(leaving).commands == Commands{"before"});
}

TEST_CASE("a change that does not fit the configuration is refused before it is proposed")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	Core &core = cluster.core(leader);
	const Index last = core.status().last_index;
	CHECK(cluster.change(leader, {{remove_member, 1}, {remove_member, 2}, {remove_member, 3}}) ==
	      Outcome::refused);
	CHECK(core.why().find("removed all voters") != std::string::npos);
	CHECK(cluster.change(leader, {}) == Outcome::refused); // not joint: nothing to leave
	CHECK(cluster.change(leader, {{add_voter, 0}}) == Outcome::refused);
	CHECK(cluster.change(leader == 1 ? 2 : 1, {{add_voter, 4}}) == Outcome::dropped);
	CHECK(core.status().last_index == last);

	cluster.cut_off = {leader};
	CHECK(cluster.change(leader, {{add_voter, 4}}) == Outcome::accepted);
	CHECK(core.status().change_pending);
	CHECK(cluster.change(leader, {{add_voter, 5}}) == Outcome::refused);
	CHECK(core.why().find("another may be under way") != std::string::npos);
}

TEST_CASE("a committed change that does not fit leaves the configuration as it was")
{
	CoreCluster cluster({1});
	cluster.elect();
	const Configuration before = cluster.core(1).configuration();
	// ConfChangeV2 (eraftpb.proto): changes { change_type: RemoveNode, node_id: 1 }
	const LogEntry removes_all = {1, 2, EntryKind::configuration,
				      std::string("\x12\x04\x08\x01\x10\x01", 6)};
	CHECK(cluster.core(1).apply_change(removes_all).error().kind == ErrorKind::conflict);
	CHECK(cluster.core(1).configuration() == before);
	const LogEntry garbage = {1, 2, EntryKind::configuration, "\xff\xff"};
	CHECK(cluster.core(1).apply_change(garbage).error().kind == ErrorKind::corrupt);
	const LogEntry unknown_kind = {1, 2, EntryKind::configuration,
				       std::string("\x12\x04\x08\x07\x10\x02", 6)};
	CHECK(cluster.core(1).apply_change(unknown_kind).error().kind == ErrorKind::corrupt);
	CHECK(cluster.core(1).configuration() == before);
}

TEST_CASE("a read is confirmed by a majority, and never by a leader that is cut off")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId follower = leader == 1 ? 2 : 1;
	CHECK(cluster.propose(leader, "one") == Outcome::accepted);
	CHECK(cluster.core(leader).read_index("mine") == Outcome::accepted);
	CHECK(cluster.core(follower).read_index("theirs") == Outcome::accepted); // by way of the leader
	cluster.settle();
	REQUIRE(cluster.nodes[leader].reads.size() == 1);
	CHECK(cluster.nodes[leader].reads[0].context == "mine");
	CHECK(cluster.nodes[leader].reads[0].index == 3);
	REQUIRE(cluster.nodes[follower].reads.size() == 1);
	CHECK(cluster.nodes[follower].reads[0].context == "theirs");
	CHECK(cluster.nodes[follower].reads[0].index == 3);

	cluster.cut_off = {leader};
	CHECK(cluster.core(leader).read_index("stale") == Outcome::accepted);
	cluster.tick(10);
	CHECK(cluster.nodes[leader].reads.size() == 1);
}

TEST_CASE("a follower that needs what the leader's log has lost is sent a snapshot")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId late = leader == 3 ? 2 : 3;
	cluster.cut_off = {late};
	for (const char *command : {"one", "two", "three"})
		CHECK(cluster.propose(leader, command) == Outcome::accepted);
	cluster.disk(leader).compact();
	cluster.disk(leader).image_at_hand = false;
	cluster.cut_off.clear();
	cluster.tick(10);
	CHECK(cluster.disk(late).commands.empty()); // asked for again later
	cluster.disk(leader).image_at_hand = true;
	cluster.tick(10);
	CHECK(cluster.disk(late).commands == Commands{"one", "two", "three"});
	CHECK(cluster.disk(late).compacted == cluster.disk(leader).compacted);
	CHECK(cluster.disk(late).members == cluster.disk(leader).members);
	cluster.core(leader).report_snapshot(late, true);
	CHECK(cluster.propose(leader, "four") == Outcome::accepted);
	cluster.tick(5);
	CHECK(cluster.disk(late).commands == Commands{"one", "two", "three", "four"});
	CHECK(cluster.core(leader).progress(late)->state == Progress::State::replicate);
}

TEST_CASE("a snapshot that did not arrive is sent again once that is reported")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId late = leader == 3 ? 2 : 3;
	cluster.cut_off = {late};
	CHECK(cluster.propose(leader, "one") == Outcome::accepted);
	cluster.disk(leader).compact();
	// The leader knows that its appends were lost and hears from the member, but what it sends is lost
	// again.
	cluster.core(leader).report_unreachable(late);
	Message answer{.kind = MessageKind::heartbeat_response, .from = late, .to = leader};
	answer.term = cluster.core(leader).status().hard.term;
	CHECK(cluster.core(leader).step(answer) == Outcome::accepted);
	cluster.settle();
	CHECK(cluster.core(leader).progress(late)->state == Progress::State::snapshot);
	CHECK(cluster.core(leader).progress(late)->pending_snapshot == 3);
	cluster.cut_off.clear();
	cluster.tick(20);
	CHECK(cluster.disk(late).commands.empty()); // paused
	cluster.core(leader).report_snapshot(late, false);
	CHECK(cluster.core(leader).progress(late)->next == 3); // not behind the snapshot
	cluster.tick(10);
	CHECK(cluster.disk(late).commands == Commands{"one"});
}

TEST_CASE("leadership is handed over on request, and only by the leader")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId next = leader == 1 ? 2 : 1;
	CHECK(cluster.core(next).transfer_to(next) == Outcome::dropped);
	CHECK(cluster.core(leader).transfer_to(next) == Outcome::accepted);
	cluster.settle();
	CHECK(cluster.core(next).status().role == Role::leader);
	CHECK(cluster.core(leader).status().role == Role::follower);
}

TEST_CASE("without a leader proposals and reads are dropped, and the words say why")
{
	CoreCluster cluster({1, 2, 3});
	CHECK(cluster.propose(1, "early") == Outcome::dropped);
	CHECK(cluster.core(1).why().find("dropped") != std::string::npos);
	CHECK(cluster.core(1).read_index("early") == Outcome::dropped);
	CHECK(cluster.core(1).why().find("no leader") != std::string::npos);
}

TEST_CASE("a leader drops proposals while too much is uncommitted, a single large one aside")
{
	CoreCluster cluster({1, 2, 3});
	MemoryDisk &disk = cluster.disk(1);
	auto small = Core::create(
		{.self = 1, .applied = 1, .message_bytes_max = 50, .uncommitted_bytes_max = 100}, disk);
	REQUIRE(small);
	cluster.nodes[1].core.emplace(std::move(*small));
	for (int i = 0; i < 50 && cluster.core(1).status().role != Role::leader; i++) {
		cluster.core(1).campaign();
		cluster.tick(1);
	}
	cluster.elect();
	REQUIRE(cluster.core(1).status().role == Role::leader);
	cluster.cut_off = {1};
	CHECK(cluster.propose(1, std::string(500, 'c')) == Outcome::accepted);
	CHECK(cluster.propose(1, "small") == Outcome::dropped);
	CHECK(cluster.core(1).status().uncommitted_bytes == 500);
}

TEST_CASE("messages that contradict themselves are refused, and the node goes on")
{
	CoreCluster cluster({1, 2, 3});
	Core &core = cluster.core(1);
	Message message = message_of(MessageKind::append);
	message.entries = {{1, 2, EntryKind::command, "behind a gap"}};
	refuses(core, message, "entry 0 has the index 2");
	message.entries = {{3, 1, EntryKind::command, "of a later term"}};
	refuses(core, message, "entry 0 has the term 3");
	message.entries = {{1, 1, static_cast<EntryKind>(1), ""}};
	refuses(core, message, "kind 1 is none of ours");
	message.entries = {{1, 1, EntryKind::configuration, "\xff"}};
	refuses(core, message, "configuration change");
	message.kind = MessageKind::heartbeat;
	refuses(core, message, "entries in what is no append");
	message.kind = MessageKind::propose;
	refuses(core, message, "which only a leader proposes");
	refuses(core, message_of(MessageKind::propose), "a proposal of nothing");
	refuses(core, message_of(static_cast<MessageKind>(19)), "kind 19 is unknown");
	for (const int local : {0, 1, 10, 11, 12})
		refuses(core, message_of(static_cast<MessageKind>(local)), "local message");
	message = message_of(MessageKind::append);
	message.index = 5;
	refuses(core, message, "index 5 without a term");

	message = message_of(MessageKind::snapshot);
	refuses(core, message, "a snapshot of index 0");
	message.snapshot = {.index = 5, .term = 1, .configuration = {}, .token = "image"};
	refuses(core, message, "without voters");
	message.snapshot->configuration.voters = {1, 2, 3};
	message.snapshot->term = 3;
	refuses(core, message, "a snapshot of term 3");
	cluster.elect();
}

TEST_CASE("messages with numbers that no node of ours sends are refused")
{
	CoreCluster cluster({1, 2, 3});
	Core &core = cluster.core(1);
	Message message = message_of(MessageKind::heartbeat);
	message.priority = 1;
	refuses(core, message, "a priority of 1");
	message = message_of(MessageKind::append_response);
	message.request_snapshot = 1;
	refuses(core, message, "nobody requests snapshots");
	message = message_of(MessageKind::heartbeat);
	message.term = std::uint64_t{1} << 63;
	refuses(core, message, "is no term and no index");
	message.term = 0;
	refuses(core, message, "its term is 0");
	message = message_of(MessageKind::heartbeat);
	message.from = 1;
	refuses(core, message, "it cannot be from 1");
	refuses(core, message_of(MessageKind::transfer_leader), "only a leader gives its office away");
}

TEST_CASE("messages that contradict this node's log or office are refused")
{
	CoreCluster cluster({1, 2, 3});
	const NodeId leader = cluster.elect();
	const NodeId follower = leader == 1 ? 2 : 1;
	cluster.tick(5);
	Core &core = cluster.core(follower);
	REQUIRE(core.status().hard == HardState{2, leader, 2});
	Message message{.kind = MessageKind::heartbeat, .from = leader, .to = follower, .term = 2};
	message.commit = 3;
	refuses(core, message, "it commits 3, the log ends with 2");
	message.kind = MessageKind::append;
	message.index = 2;
	message.log_term = 1;
	refuses(core, message, "index 2 is committed with term 2");
	message = {.kind = MessageKind::append_response, .from = follower, .to = leader, .term = 2};
	message.index = 3;
	refuses(cluster.core(leader), message, "it accepts 3, the log ends with 2");
	message.index = 2;
	message.from = 77;
	CHECK(cluster.core(leader).step(message) == Outcome::unknown_peer);

	// A request that was sent on to a node that does not lead is not sent on again.
	message = {.kind = MessageKind::read_index, .from = leader == 3 ? 2u : 3u, .to = follower};
	message.context = "read";
	CHECK(core.step(message) == Outcome::dropped);
	message.from = follower;
	CHECK(cluster.core(leader).step(message) == Outcome::accepted);
	message.term = 2;
	refuses(cluster.core(leader), message, "a request with the term 2");
}

TEST_CASE("the same seed gives the same election timeouts, another seed others")
{
	const auto drawn = timeouts_of(42);
	CHECK(drawn.size() > 5);
	CHECK(timeouts_of(42) == drawn);
	CHECK(timeouts_of(43) != drawn);
}

TEST_CASE("nodes of one thread draw different election timeouts")
{
	std::set<std::uint64_t> drawn;
	CoreCluster cluster({1, 2, 3, 4, 5, 6, 7});
	for (const NodeId id : {1, 2, 3, 4, 5, 6, 7})
		drawn.insert(cluster.core(id).status().election_timeout_ticks);
	CHECK(drawn.size() > 3);
}

TEST_CASE("options that make no sense are refused, and the error says which")
{
	MemoryDisk disk;
	disk.members.voters = {1};
	const auto refused = [&](const CoreOptions &options, const char *why) {
		CAPTURE(why);
		const auto core = Core::create(options, disk);
		REQUIRE_FALSE(core);
		CHECK(core.error().kind == ErrorKind::invalid_argument);
		CHECK(core.error().what.find(why) != std::string::npos);
	};
	refused({.self = 0}, "invalid node id");
	refused({.self = 1, .heartbeat_ticks = 5, .election_ticks = 5}, "election tick must be greater");
	refused({.self = 1, .heartbeat_ticks = 0}, "heartbeat tick");
	refused({.self = 1, .inflight_messages_max = 0}, "inflight");
	refused({.self = 1, .message_bytes_max = 200, .uncommitted_bytes_max = 100}, "uncommitted");
}
