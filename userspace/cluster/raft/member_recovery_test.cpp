// Tests disk rollbacks of one member, of several, and while the only up-to-date member is offline.
#include "cluster/raft/member_fixture.h"

#include "cluster/raft/rollback_marker.h"

#include <future>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

using consensus::NodeId;

struct Site : Lab {
	Site()
	{
		must_start(1);
		must_start(2, {seed(1)});
		must_start(3, {seed(1)});
		await_voters(3);
		must_write(1, "before");
		for (const int number : {1, 2, 3})
			await([&] { return has(number, "before"); });
	}
	std::string home(int number) const
	{
		return directory + "/" + std::to_string(number);
	}
	void copy(const std::string &from, const std::string &to) const
	{
		std::filesystem::remove_all(to);
		std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
	}
	// Stops the member for the copy. On return, the other members know of its next start.
	void take_snapshot(int number)
	{
		const NodeId raft_id = members[number]->identity().raft_id;
		members.erase(number);
		copy(home(number), home(number) + ".snapshot");
		must_start(number);
		const auto newest = load_start_history(files, home(number) + "/cluster")->newest();
		for (const auto &other : members)
			await([&] {
				const auto kept = files.read(home(other.first) + "/cluster/peers-lives");
				const auto peer_states = kept ? consensus::PeerStates::decode(*kept)
							      : std::unexpected(kept.error());
				return other.first == number ||
				       (peer_states && peer_states->of(raft_id).life == newest);
			});
	}
	void set_back(int number)
	{
		members.erase(number);
		copy(home(number) + ".snapshot", home(number));
	}
	// Starts the members in parallel, and repeats that until none has a rollback marker, as neuwerkd
	// does.
	void start_all(const std::vector<int> &numbers)
	{
		std::map<int, std::future<Result<std::unique_ptr<Member>>>> starting;
		for (const int number : numbers)
			starting[number] =
				std::async(std::launch::async, [this, given = options(number, {})] {
					return Member::start(given, files);
				});
		for (auto &[number, start] : starting)
			if (auto started = start.get())
				members[number] = std::move(*started);
	}
	bool is_marked(int number)
	{
		return load_rollback_marker(files, home(number) + "/cluster").has_value();
	}
	void await_mark(int number)
	{
		await([&] { return is_marked(number); });
		members.erase(number);
	}
};

} // namespace

TEST_SUITE_BEGIN("members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a member learns of its rollback from its peers, and rejoins under a new id with all records")
{
	Site site;
	site.take_snapshot(2);
	const auto old = site.members[2]->identity().raft_id;
	site.must_write(1, "since");
	Lab::await([&] { return site.has(2, "since"); });
	site.set_back(2);
	site.start_all({2});
	site.await_mark(2);
	Lab::await([&] {
		site.start_all({2});
		return site.members.contains(2);
	});
	CHECK(site.members[2]->identity().raft_id != old);
	Lab::await([&] { return site.has(2, "since") && site.has(2, "before"); });
	site.await_voters(3);
	CHECK_FALSE(site.is_marked(2));
	CHECK(std::filesystem::exists(site.home(2)));
}

TEST_CASE("no leader is elected until the only member with an acknowledged write returns with it")
{
	Site site;
	site.take_snapshot(2);
	site.must_write(1, "while three hears of it");
	Lab::await([&] { return site.has(3, "while three hears of it"); });
	site.members.erase(3);
	site.must_write(1, "since");
	site.members.erase(2);
	site.members.erase(1);
	site.set_back(2);
	site.start_all({2, 3});
	site.await_mark(2);
	auto returning = std::async(std::launch::async, [&, given = site.options(2, {})] {
		return Member::start(given, site.files);
	});
	constexpr auto several_elections = std::chrono::seconds(3);
	CHECK(returning.wait_for(several_elections) == std::future_status::timeout);
	CHECK(site.members[3]->store().status().role != consensus::Role::leader);

	site.must_start(1);
	auto returned = returning.get();
	REQUIRE_MESSAGE(returned, (returned ? "" : returned.error().what));
	site.members[2] = std::move(*returned);
	for (const int number : {1, 2, 3})
		Lab::await([&] { return site.has(number, "since"); });
	site.must_write(2, "after");
}

TEST_CASE("two rolled-back members of three continue with the data of the third")
{
	Site site;
	site.take_snapshot(1);
	site.take_snapshot(2);
	site.await_voters(3);
	site.must_write(3, "since");
	for (const int number : {1, 2, 3})
		Lab::await([&] { return site.has(number, "since"); });
	site.members.erase(3);
	site.set_back(1);
	site.set_back(2);
	site.start_all({1, 2, 3});
	site.await_mark(1);
	site.await_mark(2);
	site.start_all({1, 2});
	for (const int number : {1, 2, 3})
		Lab::await([&] { return site.has(number, "since"); });
	site.must_write(1, "after");
	CHECK_FALSE((site.is_marked(1) || site.is_marked(2)));
}

TEST_CASE("a member that is rolled back to the same snapshot twice rejoins twice")
{
	Site site;
	site.take_snapshot(2);
	NodeId raft_id = site.members[2]->identity().raft_id;
	for (const char *key : {"first", "second"}) {
		site.must_write(1, key);
		Lab::await([&] { return site.has(2, key); });
		site.set_back(2);
		site.start_all({2});
		site.await_mark(2);
		Lab::await([&] {
			site.start_all({2});
			return site.members.contains(2);
		});
		CHECK(std::exchange(raft_id, site.members[2]->identity().raft_id) != raft_id);
		Lab::await([&] { return site.has(2, key); });
		site.await_voters(3);
	}
}
