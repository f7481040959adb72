// Tests a member's start history, on its disk and in the run directory.
#include "cluster/raft/rollback_marker.h"

#include "cluster/raft/rollback_detector.h"
#include "cluster/pki/test_files.h"

using namespace neuwerk;
using namespace neuwerk::cluster;
using consensus::NodeId;

namespace {

constexpr NodeId self = 7, peer = 8;

struct Disk {
	TestDirectory directory;
	SystemFiles files;
	consensus::Standing log{.term = 2, .last_index = 50, .last_term = 2, .voters = {self, peer}};

	std::string data() const
	{
		return directory / "cluster";
	}
	std::string boot() const
	{
		return directory / "life";
	}
	LifeKeeper start(Files *with = nullptr)
	{
		REQUIRE(make_private_directory(data()));
		return LifeKeeper({.files = with ? *with : files,
				   .directory = data(),
				   .self = self,
				   .election_timeout = std::chrono::milliseconds(400),
				   .log = [this] { return log; }});
	}
};

} // namespace

TEST_CASE("each start gets a new start id; with an unwritable disk the previous one stays in use")
{
	Disk disk;
	CHECK(disk.start().own().life.number == 1);
	const auto second = disk.start().own().life;
	CHECK(second.number == 2);
	FailingFiles full(1);
	CHECK(disk.start(&full).own().life == second);
	CHECK(disk.start().own().life.number == 3);
}

TEST_CASE("a copy of old files is noticed without any peer, once, and only in the same boot")
{
	Disk disk;
	CHECK(compare_with_boot(disk.files, disk.data(), disk.boot()));
	(void)disk.start();
	const std::string old = disk.files.read(disk.data() + "/lives").value();
	(void)disk.start();
	REQUIRE(remember_in_boot(disk.files, disk.data(), disk.boot(), self));
	CHECK(compare_with_boot(disk.files, disk.data(), disk.boot()));
	CHECK_FALSE(load_rollback_marker(disk.files, disk.data()));

	REQUIRE(disk.files.write_synced(disk.data() + "/lives", old));
	CHECK(compare_with_boot(disk.files, disk.data(), disk.boot()));
	const auto found = load_rollback_marker(disk.files, disk.data());
	REQUIRE(found);
	CHECK(found->raft_id == self);
	CHECK(found->why.contains("start 2"));
	auto lives = disk.start();
	CHECK(lives.has_forgotten());
	CHECK(lives.own().has_forgotten);
	CHECK(lives.count_again());
	CHECK_FALSE(disk.start().has_forgotten());
	CHECK(compare_with_boot(disk.files, disk.data(), disk.boot()));
	CHECK_FALSE(load_rollback_marker(disk.files, disk.data()));
}

TEST_CASE("the rollback marker of an earlier raft id does not affect the next one")
{
	Disk disk;
	(void)disk.start();
	REQUIRE(save_rollback_marker(disk.files, disk.data(), {self + 1, "why"}));
	CHECK_FALSE(disk.start().has_forgotten());
	CHECK_FALSE(load_rollback_marker(disk.files, disk.data()));
}

TEST_CASE("a peer's hello reveals a rollback, which is reported once and persists")
{
	Disk disk;
	auto lives = disk.start();
	CHECK(lives.judge(peer, {}));
	const auto told = lives.judge(peer, {{1, lives.own().life.mark}, 2, 51});
	REQUIRE_FALSE(told);
	CHECK(told.error().kind == ErrorKind::corrupt);
	CHECK(lives.judge(peer, {{1, lives.own().life.mark}, 2, 51}));
	CHECK(lives.fault().contains("entry 51"));
	CHECK(disk.start().has_forgotten());
}

TEST_CASE("the state of peers is saved: a new start id at once, the rest within a minute")
{
	Disk disk;
	const auto all = [](NodeId) { return true; };
	Instant now{std::chrono::hours(1)};
	auto lives = disk.start();
	lives.heard(peer, {.life = {4, 44}, .commit = 9}, now);
	REQUIRE(lives.save(now, false, all));
	CHECK(disk.start().remembered(peer).commit == 9);
	lives.heard(peer, {.life = {4, 44}, .commit = 10}, now);
	REQUIRE(lives.save(now, false, all));
	CHECK(disk.start().remembered(peer).commit == 9);
	REQUIRE(lives.save(now += LifeKeeper::save_period, false, all));
	CHECK(disk.start().remembered(peer).commit == 10);
	lives.heard(peer, {.life = {4, 44}, .commit = 11}, now);
	REQUIRE(lives.save(now, true, all));
	CHECK(disk.start().remembered(peer).commit == 11);
	REQUIRE(lives.present(now).size() == 1);
	CHECK(lives.present(now + std::chrono::seconds(2)).empty());
}

TEST_CASE("a node is replaced if all peers keep using another raft id, but not if one lagging peer does")
{
	Disk disk;
	auto lives = disk.start();
	const std::vector<NodeId> three{self, peer, 9};
	Instant now{std::chrono::hours(1)};
	const auto call = [&](std::initializer_list<NodeId> peers, int seconds) {
		for (int i = 0; i < seconds; i++, now += std::chrono::seconds(1))
			for (const NodeId each : peers)
				lives.called_otherwise(each, now);
	};
	call({self}, 20); // a machine that dials its own predecessor
	CHECK_FALSE(lives.is_called_otherwise(now));
	CHECK_FALSE(lives.is_replaced({self, peer}, now));
	call({peer}, 5);
	CHECK_FALSE(lives.is_called_otherwise(now));
	call({peer}, 15);
	CHECK(lives.is_called_otherwise(now)); // reason enough to ask a leader
	CHECK_FALSE(lives.is_replaced(three, now));
	call({peer, 9}, 5);
	CHECK_FALSE(lives.is_replaced(three, now));
	call({peer, 9}, 1);
	CHECK(lives.is_replaced(three, now));
	CHECK(lives.judge(9, {})); // 9 now uses the right raft id
	CHECK_FALSE(lives.is_replaced(three, now));
	call({peer, 9}, 20); // 9 dials the previous node at this address
	CHECK_FALSE(lives.is_replaced(three, now));
	CHECK(lives.is_replaced({self, peer}, now));
	now += LifeKeeper::call_pause;
	CHECK_FALSE(lives.is_replaced({self, peer}, now));
}
