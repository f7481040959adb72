// Whole members on loopback: founding, joining over the real listeners, writes from everywhere, restarts.
#include "cluster/raft/member_fixture.h"

#include "cluster/enrolment/join_attempt.h"
#include "cluster/raft/member_entry.h"

#include <algorithm>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

struct Three : Lab {
	Three()
	{
		must_start(1);
		must_start(2, {seed(1)});
		must_start(3, {seed(1)});
		await_voters(3);
		must_write(1, "before");
	}
	// Ends it. When this returns, the others will not take it for a clone, and know who leads.
	void end(int number)
	{
		const consensus::NodeId raft_id = members[number]->identity().raft_id;
		members.erase(number);
		for (const auto &entry : members) {
			await([&] {
				return std::ranges::none_of(
					entry.second->peers(), [&](const PeerStatus &peer) {
						return peer.node == raft_id && peer.connected;
					});
			});
			must_write(entry.first, "meanwhile");
		}
	}
	// It votes under the raft id that it has now, and has the records.
	void await_return(int number, int witness)
	{
		await([&] {
			const auto voters = members[witness]->store().status().configuration.voters;
			return std::ranges::find(voters, members[number]->identity().raft_id) != voters.end();
		});
		await([&] { return has(number, "before"); });
	}
};

} // namespace

TEST_SUITE_BEGIN("members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a seed founds, two nodes join, and what one writes all have; secrets and tickets included")
{
	Lab lab;
	lab.must_start(1);
	lab.must_write(1, "before/anybody");
	lab.must_start(2, {lab.seed(1)});
	lab.must_start(3, {lab.seed(1)});
	lab.await_voters(3);
	lab.must_write(3, "from/three");
	REQUIRE(lab.members[2]->store().read_barrier());
	CHECK(lab.has(2, "from/three"));
	CHECK(lab.has(2, "before/anybody"));
	CHECK(lab.members[2]->identity().cluster_id == lab.members[1]->identity().cluster_id);
	Lab::await([&] { return lab.members[1]->store().list(key::nodes)->size() == 3; });
	CHECK(lab.members[3]->store().list(key::node_root_keys)->size() == 3);
}

TEST_CASE("an enrolled node starts again without its seed, and a leader that stops is replaced")
{
	Lab lab;
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.must_start(3, {lab.seed(1)});
	lab.await_voters(3);
	const auto id = lab.members[2]->identity();
	lab.members.erase(2);
	lab.must_write(1, "meanwhile");
	lab.must_start(2, {"127.0.0.1:1"}); // nobody listens there
	CHECK(lab.members[2]->identity().raft_id == id.raft_id);
	Lab::await([&] { return lab.has(2, "meanwhile"); });
	const int old = lab.leader();
	lab.members.erase(old);
	const int next = lab.leader();
	lab.must_write(next, "after");
	for (auto &[number, member] : lab.members) {
		REQUIRE(member->store().read_barrier());
		CHECK(lab.has(number, "after"));
	}
}

TEST_CASE(
	"a standalone store becomes the first of a cluster with its records; a founding that was cut off too")
{
	Lab lab;
	{
		auto options = lab.options(1, {}).store;
		const auto standalone = state::Store::open(options);
		REQUIRE(standalone);
		REQUIRE((*standalone)->write({{state::put("of/old", "1")}, "test"}));
	}
	lab.must_start(1);
	CHECK(lab.has(1, "of/old"));
	const auto first = lab.members[1]->identity();
	lab.members.clear();
	// As if it had died before the founding was committed.
	std::ofstream(lab.directory + "/1/cluster/founding") << "x";
	{
		auto options = lab.options(1, {}).store;
		options.node = first.raft_id;
		const auto store = state::Store::open(options);
		REQUIRE(store);
		std::vector<state::Operation> operations;
		for (const char *prefix : {"cluster/", "ca/"}) {
			const auto records = (*store)->list(prefix);
			REQUIRE(records);
			for (const state::Record &record : *records)
				operations.push_back(state::erase(record.key));
		}
		REQUIRE((*store)->write({operations, "test"}));
	}
	lab.must_start(1);
	CHECK(lab.members[1]->identity().cluster_id != first.cluster_id);
	CHECK(lab.has(1, "of/old"));
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	CHECK_FALSE(std::filesystem::exists(lab.directory + "/1/cluster/founding"));
}

TEST_CASE("a join that a follower is asked for is the leader's, and the joiner becomes a voter")
{
	Lab lab;
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	lab.must_start(3, {lab.seed(3 - lab.leader())});
	lab.await_voters(3);
	lab.must_write(3, "from/three");
	Lab::await([&] { return lab.has(1, "from/three") && lab.has(2, "from/three"); });
}

TEST_CASE("a fourth member stands by with all the records, and votes once another one was removed")
{
	Three lab;
	lab.must_start(4, {lab.seed(1)});
	const int leader = lab.leader();
	Lab::await([&] {
		const auto record = lab.members[leader]->store().get(node_key(lab.id(4)));
		const auto node =
			record && *record ? node_record_of(**record) : fail(ErrorKind::not_found, "");
		return node && node->status == NodeStatus::active;
	});
	CHECK(lab.members[leader]->store().status().configuration.voters.size() == 3);
	Lab::await([&] { return lab.has(4, "before"); });
	const std::string evicted_id = lab.id(leader == 3 ? 2 : 3);
	lab.must_remove(evicted_id, false);
	lab.await_return(4, leader);
}

TEST_CASE("a leader whose clock is a day behind lets in who comes with the members' time")
{
	Lab lab;
	lab.clock_correction_ms = [](const std::vector<std::int64_t> &ahead_ms) {
		return ahead_ms.empty() ? 0 : ahead_ms.front();
	};
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	const int leader = lab.leader();
	lab.late = leader;
	Lab::await([&] { // it knows the other's time
		const auto peers = lab.members[leader]->peers();
		return !peers.empty() && peers[0].clock_ahead > std::chrono::hours(23);
	});
	lab.must_start(3, {lab.seed(leader)});
	lab.await_voters(3);
}

TEST_CASE("a leader signs no certificate that the others would not take for its date")
{
	Lab lab;
	lab.clock_correction_ms = [](const std::vector<std::int64_t> &ahead_ms) {
		return ahead_ms.empty() ? 0 : ahead_ms.front();
	};
	lab.certificate_life_s = 86'400; // dated back by half an hour
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	Member &leader = *lab.members[lab.leader()];
	REQUIRE(leader.renew_certificate());
	lab.late = lab.leader();
	Lab::await([&] {
		const auto renewed = leader.renew_certificate();
		return !renewed && renewed.error().what.find("set the one") != std::string::npos;
	});
}

TEST_CASE("whoever joins a lone node finds it under the address that it has moved to")
{
	Lab lab;
	lab.must_start(1);
	lab.members.erase(1);
	lab.host = "localhost";
	lab.must_start(1);
	Lab::await([&] {
		const auto record = lab.members[1]->store().get(node_key(lab.id(1)));
		return record && *record && node_record_of(**record)->endpoint.starts_with("localhost:");
	});
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
}

TEST_CASE("a request is passed on to any member, who knows from whom it comes")
{
	Lab lab;
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	for (int again = 0; again < 3; again++)
		for (const auto &[from, to] : {std::pair(1, 2), std::pair(2, 1)}) {
			const auto reply = lab.forward(from, to);
			REQUIRE_MESSAGE(reply, reply.error().what);
			CHECK(reply->body == std::to_string(to) + " " + lab.id(from));
		}
	CHECK(lab.forward(1, 1).error().kind == ErrorKind::invalid_argument);
	CHECK(lab.members[1]->forward("5f0c4f6e-0000-4000-8000-000000000000", {}).error().kind ==
	      ErrorKind::not_found);
	const auto raft_id = lab.members[2]->identity().raft_id;
	CHECK(lab.members[1]->raft_id_of(lab.id(2)) == raft_id);
	CHECK(lab.members[1]->node_id_of(raft_id) == lab.id(2));
	const std::string gone = lab.id(2);
	lab.members.erase(2);
	const auto lost = lab.members[1]->forward(gone, {});
	REQUIRE_FALSE(lost);
	CHECK(lost.error().kind == ErrorKind::unavailable);
	CHECK(lost.error().what.find(gone) != std::string::npos);
}

TEST_CASE("certificates are renewed twice by themselves, leader's and follower's, and the cluster goes on")
{
	Lab lab;
	lab.certificate_life_s = 300; // due 60 to 140 s after it was made
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	for (const std::int64_t ahead_s : {141, 282}) {
		std::map<int, std::int64_t> before;
		for (const auto &[number, member] : lab.members)
			before[number] = member->certificate_ends_s();
		lab.ahead_s = ahead_s;
		for (const auto &[number, member] : lab.members)
			Lab::await([&] { return member->certificate_ends_s() > before[number]; });
		lab.must_write(2, "after/" + std::to_string(ahead_s));
		CHECK(lab.forward(1, 2));
		CHECK(lab.forward(2, 1));
	}
	const auto saved = load_tls(lab.files, lab.directory + "/2/cluster/tls");
	REQUIRE((saved && *saved));
	CHECK(crypto::not_after((*saved)->certificate_pem) == lab.members[2]->certificate_ends_s());
}

TEST_CASE("an operator renews at any time; without a leader that is unavailable")
{
	Lab lab;
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	lab.ahead_s = 60;
	for (const auto &[_, member] : lab.members) {
		const std::int64_t before_s = member->certificate_ends_s();
		Lab::await([&] { return bool(member->renew_certificate()); });
		CHECK(member->certificate_ends_s() > before_s);
	}
	lab.members.erase(1);
	Lab::await([&] { return lab.members[2]->store().status().leader == 0; });
	CHECK(lab.members[2]->renew_certificate().error().kind == ErrorKind::unavailable);
}

TEST_CASE("a lone node whose certificate has ended is who it was, and renews by itself")
{
	Lab lab;
	lab.certificate_life_s = -100; // over, but longer than its backdating
	lab.must_start(1);
	const auto identity = lab.members[1]->identity();
	CHECK(lab.members[1]->certificate_ends_s() < std::time(nullptr));
	lab.members.clear();
	lab.certificate_life_s = node_certificate_life_s;
	lab.must_start(1);
	CHECK(lab.members[1]->identity().cluster_id == identity.cluster_id);
	CHECK(lab.members[1]->identity().raft_id == identity.raft_id);
	Lab::await([&] { return lab.members[1]->certificate_ends_s() > std::time(nullptr); });
}

TEST_CASE("a node that nobody speaks to since its certificate ended gets another by its token")
{
	Lab lab;
	lab.must_start(1);
	lab.members.clear();
	lab.certificate_life_s = 100;
	lab.must_start(1);
	lab.ahead_s = -290; // what is signed now lives by the members' clocks only
	lab.must_start(2, {lab.seed(1)});
	CHECK(lab.members[2]->certificate_ends_s() < std::time(nullptr));
	lab.members.erase(1);
	lab.certificate_life_s = node_certificate_life_s;
	lab.must_start(1);
	lab.ahead_s = 0;
	lab.await_voters(2);
	CHECK(lab.members[2]->certificate_ends_s() > std::time(nullptr));
	Lab::await([&] { return lab.members[2]->has_records(); });
}

TEST_CASE("a node that was evicted is refused when it comes back with what it has")
{
	Lab lab;
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.must_start(3, {lab.seed(1)});
	lab.await_voters(3);
	Lab::await([&] { return lab.members[3]->has_records(); });
	const int leader = lab.leader();
	const int evicted = leader == 3 ? 2 : 3;
	const std::string evicted_id = lab.id(evicted);
	lab.must_remove(evicted_id, false);
	Lab::await([&] { return !lab.members[leader]->raft_id_of(evicted_id); });
	lab.members.erase(evicted);
	lab.must_start(evicted);
	const auto refused = lab.forward(evicted, leader);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.find("peer certificate") != std::string::npos);
	CHECK(lab.forward(leader, evicted).error().kind == ErrorKind::not_found);
	CHECK_FALSE(lab.members[evicted]->renew_certificate());
	lab.must_write(leader, "without/it");
	CHECK_FALSE(lab.has(evicted, "without/it"));
}

TEST_CASE("a founder seals with the key that its standalone store had; every member opens its copy")
{
	Lab lab;
	const RootKey sealed_with = RootKey::random();
	lab.root_key.emplace(sealed_with);
	lab.must_start(1);
	CHECK(lab.members[1]->root_key()->bytes() == sealed_with.bytes());
	lab.root_key.emplace(RootKey::random()); // means nothing to who joins
	lab.must_start(2, {lab.seed(1)});
	Lab::await([&] { return lab.members[2]->has_records(); });
	CHECK(lab.members[1]->has_records());
	CHECK(lab.members[2]->root_key()->bytes() == lab.members[1]->root_key()->bytes());
	CHECK(lab.members[2]->root_key()->bytes() != lab.root_key->bytes());
}

TEST_CASE("a cluster's store is not founded over when the certificate is gone")
{
	Lab lab;
	lab.must_start(1);
	const auto cluster_id = lab.members[1]->identity().cluster_id;
	lab.members.clear();
	const std::string tls = lab.directory + "/1/cluster/tls/";
	std::filesystem::rename(tls + "node.crt", tls + "aside");
	const auto refused = lab.start(1);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::conflict);
	CHECK(refused.error().what.find(cluster_id) != std::string::npos);
	std::filesystem::rename(tls + "aside", tls + "node.crt");
	lab.must_start(1);
	CHECK(lab.members[1]->identity().cluster_id == cluster_id);
}

TEST_CASE("joining ends when the process stops, and after eight refusals")
{
	Lab lab;
	auto options = lab.options(2, {"127.0.0.1:1"}); // nobody listens there
	int waits = 0;
	options.wait = [&](std::chrono::milliseconds) { return ++waits < 12; };
	CHECK(Member::start(options, lab.files).error().kind == ErrorKind::unavailable);
	CHECK(waits == 12);
	lab.must_start(1);
	auto wrong = lab.options(2, {lab.seed(1)});
	std::filesystem::remove(wrong.token_path);
	std::ofstream(wrong.token_path)
		<< R"({"tokens":[{"kid":"k1","token":"hex:)" << std::string(64, '8') << R"("}]})";
	std::filesystem::permissions(wrong.token_path, std::filesystem::perms::owner_read);
	waits = 0;
	wrong.wait = [&](std::chrono::milliseconds) { return ++waits < 100; };
	const auto refused = Member::start(wrong, lab.files);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::unauthenticated);
	CHECK(waits == join_attempt_limit_count - 1);
}

TEST_CASE("a member whose records are damaged sets them aside and comes back under another raft id")
{
	Lab lab;
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.must_start(3, {lab.seed(1)});
	lab.await_voters(3);
	lab.must_write(1, "before");
	const auto before = lab.members[3]->identity();
	lab.await([&] { return std::filesystem::exists(lab.directory + "/3/cluster/members"); });
	lab.members.erase(3);
	std::ofstream(lab.directory + "/3/store/state.db") << std::string(100'000, '?');
	lab.must_start(3, {lab.seed(2)});
	CHECK(lab.members[3]->identity().node_id == before.node_id);
	CHECK(lab.members[3]->identity().raft_id != before.raft_id);
	lab.await_voters(3);
	lab.await([&] { return lab.has(3, "before"); });
	std::size_t aside_count = 0;
	for (const auto &entry : std::filesystem::directory_iterator(lab.directory + "/3"))
		aside_count += entry.path().filename().string().starts_with("store.corrupt-") ? 1 : 0;
	CHECK(aside_count == 1);
}

TEST_CASE("a founder whose way back was cut off joins the others at its next start, and founds nothing")
{
	Three lab;
	const auto before = lab.members[1]->identity();
	Lab::await([&] { // it will know whom to ask
		const auto known = lab.files.read(lab.directory + "/1/cluster/members");
		return known && known->find(lab.id(2)) != std::string::npos;
	});
	lab.end(1);
	std::ofstream(lab.directory + "/1/store/state.db") << std::string(100'000, '?');
	auto options = lab.options(1, {});
	options.token_path += ".gone";
	const auto cut_off = Member::start(options, lab.files);
	REQUIRE_FALSE(cut_off);
	CHECK_FALSE(std::filesystem::exists(lab.directory + "/1/store"));
	lab.must_start(1);
	REQUIRE(lab.members[1]->identity().cluster_id == before.cluster_id);
	REQUIRE(lab.members[1]->identity().raft_id != before.raft_id);
	lab.await_return(1, 2);
}

TEST_CASE("a member whose store is gone never votes again under its old raft id")
{
	Three lab;
	for (const bool has_certificate : {true, false}) {
		CAPTURE(has_certificate);
		const auto before = lab.members[3]->identity();
		lab.end(3);
		std::filesystem::remove_all(lab.directory + "/3/store");
		if (!has_certificate)
			std::filesystem::remove(lab.directory + "/3/cluster/tls/node.crt");
		lab.must_start(3);
		REQUIRE(lab.members[3]->identity().node_id == before.node_id);
		REQUIRE(lab.members[3]->identity().raft_id != before.raft_id);
		lab.await_return(3, 1);
	}
}

TEST_CASE("an enrolment that was cut off before there was a store goes on without a seed")
{
	Lab lab;
	lab.must_start(1);
	const auto entry = enter(lab.options(2, {lab.seed(1)}), lab.files);
	REQUIRE(entry);
	lab.must_start(2, {"127.0.0.1:1"}); // nobody listens there
	CHECK(lab.members[2]->identity().raft_id == entry->identity.raft_id);
	lab.await_voters(2);
}

TEST_CASE("damaged or lost records that no other member has stop the start, and nothing is begun anew")
{
	Lab lab;
	lab.must_start(1);
	lab.members.erase(1);
	const std::string store = lab.directory + "/1/store";
	const auto must_refuse = [&] {
		const auto refused = lab.start(1);
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::corrupt);
		CHECK(refused.error().what.find("no other member is known") != std::string::npos);
	};
	std::ofstream(store + "/state.db") << std::string(100'000, '?');
	must_refuse();
	CHECK(std::filesystem::exists(store + "/state.db"));
	std::filesystem::remove_all(store);
	must_refuse();
	CHECK_FALSE(std::filesystem::exists(store));
}

TEST_CASE("the last member whose records are damaged asks no seed that it still has, and names the way out")
{
	Lab lab;
	lab.must_start(1);
	lab.must_start(2, {lab.seed(1)});
	lab.await_voters(2);
	const int last = lab.leader();
	const std::string seed = lab.seed(3 - last), removed_id = lab.id(3 - last);
	lab.must_remove(removed_id, false);
	const std::string home = lab.directory + "/" + std::to_string(last);
	Lab::await([&] {
		const auto known = lab.files.read(home + "/cluster/members");
		return known && known->find(removed_id) == std::string::npos;
	});
	lab.members.clear();
	std::ofstream(home + "/store/state.db") << std::string(100'000, '?');
	auto options = lab.options(last, {seed});
	options.wait = [](std::chrono::milliseconds) { return false; }; // for a seed
	const auto refused = Member::start(options, lab.files);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::corrupt);
	CHECK(refused.error().what.find("no other member is known") != std::string::npos);
	CHECK(refused.error().what.find("cluster restore --set-aside FILE") != std::string::npos);
	CHECK(std::filesystem::exists(home + "/store/state.db"));
}

TEST_CASE("a node that has records of its own does not join over them")
{
	Lab lab;
	lab.must_start(1);
	{
		const auto standalone = state::Store::open(lab.options(2, {}).store);
		REQUIRE(standalone);
	}
	const auto refused = lab.start(2, {lab.seed(1)});
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::conflict);
	CHECK(refused.error().what.find("move the directory away") != std::string::npos);
}

TEST_SUITE_END();
