// Administration over a Store of one voter: members, plans to their end, tokens, and what goes with time.
#include "cluster/raft/administration.h"

#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/pki/revocations.h"
#include "store/state/temporary_store.h"

#include <thread>

using namespace neuwerk;
using namespace neuwerk::cluster;
using consensus::NodeId;

namespace {

PeerStatus link_to(NodeId node)
{
	PeerStatus peer{};
	peer.node = node;
	peer.connected = true;
	return peer;
}

class Office {
public:
	const std::string self = crypto::random_uuid();
	const std::string guest = crypto::random_uuid(); // whoever joins
	static constexpr NodeId guest_raft_id = 77;
	std::int64_t now_ms = test_now_ms;
	std::uint32_t level = feature_level;
	BootstrapTokens tokens{{test_token("k1")}, {}};
	std::vector<PeerStatus> peers;
	std::vector<NodeId> closed;
	std::function<void()> interruption; // once, while a request is judged

	explicit Office(std::size_t min_voters = 1) : min_voters_(min_voters)
	{
		const std::string key_pem = crypto::generate_private_key(crypto::KeyType::p256);
		auto founding = found_cluster({self, 1, crypto::random_uuid(), "192.0.2.1:9600", key_pem},
					      tokens, test_now_ms);
		REQUIRE(founding);
		founding_.emplace(std::move(*founding));
		store_.emplace(state::Options{.now_ms = [] { return test_now_ms; },
					      .node = founding_->raft_id,
					      .timing = {.answer = std::chrono::milliseconds(200)}});
		commit(founding_->operations);
		open();
	}
	void open()
	{
		office_.emplace(
			Administration::Parts{.store = store(),
					      .self = {self, founding_->cluster_id, founding_->raft_id},
					      .peers = [this] { return peers; },
					      .close_peer = [this](NodeId node) { closed.push_back(node); },
					      .root_key = [this] { return Result<RootKey>(founding_->root); },
					      .tokens = [this] { return Result<BootstrapTokens>(tokens); },
					      .now_ms =
						      [this] {
							      if (interruption)
								      std::exchange(interruption, nullptr)();
							      return now_ms;
						      },
					      .min_voters = min_voters_,
					      .feature_level = level});
	}
	// A new process.
	void restart()
	{
		office_.reset();
		store_->reopen();
		open();
	}
	[[nodiscard]] state::Store &store()
	{
		return **store_;
	}
	Administration *operator->()
	{
		return &*office_;
	}
	void commit(std::vector<state::Operation> operations)
	{
		REQUIRE(store().write({std::move(operations), "test"}));
	}
	[[nodiscard]] bool has(const std::string &key)
	{
		return store().get(key).value().has_value();
	}
	// With a ticket and a copy of the root key, as the join leaves it.
	void take_guest_in()
	{
		commit({state::put(node_key(guest), to_json({.node_id = guest,
							     .raft_id = guest_raft_id,
							     .incarnation = 1,
							     .role = Role::voter,
							     .status = NodeStatus::pending,
							     .endpoint = "192.0.2.2:9600",
							     .public_key = "key",
							     .serial = "5e77",
							     .not_after_s = test_now_ms / 1000 + 1000,
							     .instance_id = "i",
							     .kid = "k1",
							     .joined_ms = test_now_ms})),
			state::put(text(key::node_root_keys, guest), "copy")});
	}
	template <typename Condition>
	void tick_until(const Condition &holds)
	{
		while (!holds()) {
			(*this)->tick();
			std::this_thread::yield();
		}
	}
	void let_guest_learn()
	{
		take_guest_in();
		tick_until([this] { return store().status().configuration.learners.size() == 1; });
	}

private:
	const std::size_t min_voters_;
	std::optional<Founding> founding_;
	std::optional<state::TemporaryStore> store_;
	std::optional<Administration> office_;
};

std::string plan_of(Office &office)
{
	const auto plan = office->plan();
	REQUIRE(plan);
	return *plan;
}

} // namespace

TEST_CASE("members are shown with their standing, the leader first")
{
	Office office;
	office.take_guest_in();
	auto members = office->members();
	REQUIRE(members);
	REQUIRE(members->size() == 2);
	CHECK((*members)[0].record.node_id == office.self);
	CHECK((*members)[0].standing == MemberView::Standing::leader);
	CHECK((*members)[0].is_self);
	CHECK((*members)[1].standing == MemberView::Standing::outside);
	office.let_guest_learn();
	office.peers = {link_to(Office::guest_raft_id)};
	members = office->members();
	REQUIRE(members);
	CHECK((*members)[1].standing == MemberView::Standing::learner);
	CHECK((*members)[1].matched == consensus::Index{0});
	REQUIRE((*members)[1].link);
	CHECK((*members)[1].link->connected);
	CHECK_FALSE((*members)[1].is_self);
}

TEST_CASE("what is refused leaves nothing behind")
{
	Office office(3);
	const auto refuses = [&](const auto &answer, ErrorKind kind, const std::string &what) {
		REQUIRE_FALSE(answer);
		CHECK(answer.error().kind == kind);
		CHECK(answer.error().what == what);
		CHECK_FALSE(office.has("cluster/plan"));
	};
	refuses(office->remove("fw", false, "alice"), ErrorKind::invalid_argument,
		"invalid node id: fw: neither a UUID nor a decimal number");
	refuses(office->remove("5", true, "alice"), ErrorKind::invalid_argument,
		"node 5 is not a voter: no member has this id");
	refuses(office->remove(office.self, false, "alice"), ErrorKind::invalid_argument,
		"self removal requires force=true");
	refuses(office->remove(office.self, true, "alice"), ErrorKind::invalid_argument,
		text("removal would leave no voter: node ", office.self, " is the only one"));
	refuses(office->replace_voters({office.self}, false, "alice"), ErrorKind::invalid_argument,
		"replacement would violate min_voters safety: voters=1, min_voters=3");
}

TEST_CASE("of two who ask at the same time one is told that the other was faster")
{
	Office office;
	office.let_guest_learn();
	office.interruption = [&] { REQUIRE(office->remove(office.guest, false, "bob")); };
	const auto late = office->remove(office.guest, false, "alice");
	REQUIRE_FALSE(late);
	CHECK(late.error().kind == ErrorKind::conflict);
	CHECK(late.error().what.starts_with(
		"membership_change_in_progress: another request changed the members first"));
	CHECK(plan_of(office).find("(bob") != std::string::npos);
}

TEST_CASE("a removed learner loses membership, certificate, root key and streams, and its record stays")
{
	Office office;
	office.let_guest_learn();
	const auto voters = office->remove(office.guest, false, "alice");
	REQUIRE(voters);
	CHECK(*voters == std::vector{office.self});
	CHECK(plan_of(office).starts_with(text("remove node ", office.guest, " (alice, since 2027-01-15T")));
	const auto second = office->replace_voters({office.self}, false, "bob");
	REQUIRE_FALSE(second);
	CHECK(second.error().kind == ErrorKind::conflict);
	CHECK(second.error().what.starts_with(
		text("membership_change_in_progress: remove node ", office.guest)));

	office.restart(); // the plan is a record
	office.tick_until([&] { return !office.has("cluster/plan"); });
	CHECK(plan_of(office).empty());
	CHECK_FALSE(office.store().status().configuration.holds(Office::guest_raft_id));
	CHECK(office->members()->size() == 1);
	CHECK(office->removed().value() == std::vector{office.guest});
	CHECK(office.has(retired_key(Office::guest_raft_id)));
	CHECK(office.has("cluster/crl/5e77"));
	CHECK_FALSE(office.has(text(key::node_root_keys, office.guest)));
	CHECK(node_record_of(**office.store().get(node_key(office.guest)))->status == NodeStatus::removed);
	const auto revocation = revocation_of(**office.store().get("cluster/crl/5e77"));
	REQUIRE(revocation);
	CHECK(revocation->reason == "removed by alice");

	for (int look = 0; look < 2 * closing_count; look++)
		office->close_removed();
	CHECK(office.closed == std::vector<NodeId>(closing_count, Office::guest_raft_id));
	office->tick();
	CHECK_FALSE(office.store().status().configuration.holds(Office::guest_raft_id));
}

TEST_CASE("a leader tells who else is there how many losses are survived, once for each change")
{
	Office office;
	office->tick();
	CHECK(office->margin() == Margin{0, "one more loss stops writes: no other node votes"});
	CHECK_FALSE(office.has(std::string(key::margin))); // nobody else is there
	office.let_guest_learn();
	office->tick();
	const auto told = [&] { return office.store().get(key::margin).value().value(); };
	const auto first = told_margin_of(told());
	REQUIRE(first);
	CHECK(first->leader == office.store().status().self);
	CHECK(first->term == office.store().status().term);
	CHECK(first->margin == office->margin());
	const std::uint64_t revision = told().revision;
	office->tick();
	CHECK(told().revision == revision);
	office.restart(); // the next term
	office.tick_until([&] { return told().revision != revision; });
}

TEST_CASE("the feature level rises once every member understands it, and never falls")
{
	Office office;
	const auto level_of = [&] { return office.store().get(key::feature_level).value()->value; };
	office.let_guest_learn();
	office.level = feature_level + 2;
	office.restart();
	office->tick();
	CHECK(level_of() == std::to_string(feature_level)); // nobody has heard the guest
	office.peers = {link_to(Office::guest_raft_id)};
	office.peers[0].feature_level = feature_level + 1;
	office->tick();
	CHECK(level_of() == std::to_string(feature_level + 1));
	office.peers[0].feature_level = feature_level;
	office->tick();
	CHECK(level_of() == std::to_string(feature_level + 1));
}

TEST_CASE("a plan that waits for a node that never comes is seen, and ends when that node is removed")
{
	Office office;
	office.let_guest_learn();
	const auto voters = std::vector{office.self, office.guest};
	CHECK(office->replace_voters(voters, false, "alice").error().kind == ErrorKind::unavailable);
	office.peers = {link_to(Office::guest_raft_id)};
	REQUIRE(office->replace_voters(voters, false, "alice"));
	office.peers.clear();
	for (int look = 0; look < 3; look++)
		office->tick();
	CHECK(plan_of(office).find("which cannot be reached") != std::string::npos);
	CHECK(office->remove(office.guest, false, "bob").error().kind == ErrorKind::conflict);
	REQUIRE(office->remove(office.guest, true, "bob"));
	CHECK(plan_of(office).starts_with(text("remove node ", office.guest, " (bob")));
	office.tick_until([&] { return !office.has("cluster/plan"); });
	CHECK(office->members()->size() == 1);
	CHECK(office.store().status().configuration.voters.size() == 1);
}

TEST_CASE("with one of two voters gone even a forced removal says that it cannot be agreed on")
{
	Office office;
	office.let_guest_learn();
	using consensus::MemberChange;
	REQUIRE(office.store().consensus().change_members(
		{{MemberChange::Kind::add_voter, Office::guest_raft_id}}));
	while (office.store().status().configuration.voters.size() != 2)
		std::this_thread::yield();
	const auto answer = office->remove(office.guest, true, "alice");
	REQUIRE_FALSE(answer);
	CHECK(answer.error().kind == ErrorKind::unavailable);
	CHECK(answer.error().what.find("have to agree, forced or not") != std::string::npos);
	while (office.store().status().leader != 0)
		std::this_thread::yield();
	const auto later = office->remove(office.guest, true, "alice");
	REQUIRE_FALSE(later);
	CHECK(later.error().kind == ErrorKind::unavailable);
	CHECK(later.error().what.find("no leader: 2 of the 2 voters") != std::string::npos);
	CHECK(later.error().what.find("restore a backup") != std::string::npos);
	CHECK(office->members()); // still to be seen
}

TEST_CASE("a token is added, resealed, and the old one dropped; never the one in use")
{
	Office office;
	CHECK(office->token_list() ==
	      R"({"tokens":[{"kid":"k1","current":true,"valid":true,"sealed":true}]})");
	BootstrapToken next = test_token("k2");
	next.secret = std::string(32, 'n');
	next.valid_from_ms = test_now_ms + 1000;
	office.tokens.tokens.push_back(next);
	CHECK(office->token_list() == R"({"tokens":[{"kid":"k1","current":true,"valid":true,"sealed":true},)"
				      R"({"kid":"k2","current":false,"valid":false,"sealed":false}]})");
	CHECK(office->token_drop("k1", "alice").error().kind == ErrorKind::conflict);
	CHECK(office->token_drop("k2", "alice").error().kind == ErrorKind::not_found);
	CHECK(office->token_reseal("alice") == R"({"kept":["k1"],"sealed":["k2"]})");
	CHECK(office->token_reseal("alice") == R"({"kept":["k1","k2"],"sealed":[]})");
	office.now_ms += 2000;
	CHECK(office->token_drop("k1", "alice") == R"({"dropped":"k1"})");
	office.tokens.tokens.erase(office.tokens.tokens.begin());
	CHECK(office->token_list() ==
	      R"({"tokens":[{"kid":"k2","current":true,"valid":true,"sealed":true}]})");
	CHECK(office->token_drop("k2", "alice").error().kind == ErrorKind::conflict);
}

TEST_CASE("a copy that the file has no token for is listed, so that it can be dropped")
{
	Office office;
	BootstrapToken next = test_token("k2");
	office.tokens.tokens.push_back(next);
	REQUIRE(office->token_reseal("alice"));
	office.tokens.tokens.erase(office.tokens.tokens.begin());
	CHECK(office->token_list() == R"({"tokens":[{"kid":"k2","current":true,"valid":true,"sealed":true},)"
				      R"({"kid":"k1","current":false,"valid":false,"sealed":true}]})");
	CHECK(office->token_drop("k1", "alice"));
}

TEST_CASE("revocations go when their certificates have ended, at most once an hour")
{
	Office office;
	const auto revoke_old = [&](const std::string &serial) {
		office.commit({revoke({serial, office.guest, "test", 1, 2})});
	};
	office.commit({revoke({"young", office.guest, "test", 1, test_now_ms / 1000 + 1})});
	revoke_old("first");
	office->tick();
	CHECK_FALSE(office.has("cluster/crl/first"));
	CHECK(office.has("cluster/crl/young"));
	revoke_old("second");
	office.now_ms += prune_period_ms - 1;
	office->tick();
	CHECK(office.has("cluster/crl/second"));
	office.now_ms += 1;
	office->tick();
	CHECK_FALSE(office.has("cluster/crl/second"));
}

TEST_CASE("a plan that cannot be read stops changes and is not thrown away")
{
	Office office;
	office.take_guest_in();
	office.commit({state::put("cluster/plan", "rubbish")});
	office->tick();
	CHECK(office->plan().error().kind == ErrorKind::corrupt);
	CHECK(office->remove(office.guest, true, "alice").error().kind == ErrorKind::corrupt);
	CHECK(office.store().status().configuration.learners.empty());
	CHECK(office.has("cluster/plan"));
	REQUIRE(office->warnings().size() == 1);
	CHECK(office->warnings()[0].find("`neuwerkctl cluster plan clear`") != std::string::npos);
	REQUIRE(office->plan_clear("alice"));
	CHECK(office->warnings().empty());
	CHECK(office->plan_clear("alice").error().kind == ErrorKind::not_found);
	office.tick_until([&] { return office.store().status().configuration.learners.size() == 1; });
	REQUIRE(office->remove(office.guest, true, "alice"));
	CHECK(office->plan_clear("alice").error().kind == ErrorKind::conflict);
}

TEST_CASE("a cluster CA that ends soon is a warning")
{
	Office office;
	CHECK(office->warnings().empty());
	office.now_ms += (ca_life_s - ca_warning_s + 1) * 1000;
	REQUIRE(office->warnings().size() == 1);
	CHECK(office->warnings()[0].starts_with("the cluster CA ends 2037-01-12T"));
	CHECK(office->warnings()[0].find("`neuwerkctl cluster ca rotate`") != std::string::npos);
}

TEST_CASE("a rotation of the CA waits for what every member reports, whoever leads, and the old one leaves "
	  "last")
{
	Office office;
	office.take_guest_in();
	const std::string old_ca = (**office.store().get("ca/cert")).value;
	const auto authorities = [&] { return certificates_in((**office.store().get("ca/cert")).value); };
	const auto report = [&](const std::string &node_id, const std::string &issuer) {
		CaReport told{.trusts = {}, .issuer = fingerprint_of(issuer)};
		for (const std::string &ca : authorities())
			told.trusts.push_back(fingerprint_of(ca));
		office.commit({state::put(report_key(node_id), to_json(told))});
	};
	REQUIRE(office->ca_rotate("", "alice"));
	CHECK(office->ca_rotate("", "bob").error().kind == ErrorKind::conflict);
	REQUIRE(authorities().size() == 2);
	CHECK(authorities()[0] == old_ca);
	const std::string new_ca = authorities()[1];
	office->tick();
	CHECK(office->ca_rotation() == text("a new cluster CA (alice): waits for node ",
					    std::min(office.self, office.guest), ", ",
					    std::max(office.self, office.guest), " to trust it"));
	report(office.self, old_ca);
	office->tick();
	CHECK(authorities()[0] == old_ca);
	report(office.guest, old_ca);
	office.restart(); // the next leader
	office.tick_until([&] { return authorities()[0] != old_ca; });
	CHECK(authorities() == std::vector{new_ca, old_ca});
	CHECK_FALSE(office.has("ca/next_key"));

	report(office.self, new_ca);
	report(office.guest, old_ca);
	office->tick();
	CHECK(office->ca_rotation().ends_with(text(office.guest, " to renew its certificate under it")));
	report(office.guest, new_ca);
	office->tick();
	CHECK(authorities() == std::vector{new_ca});
	CHECK(office->ca_rotation().empty());
	CHECK(office.store().list("ca/")->size() == 2); // certificate and key
	CHECK(office->ca_show()->find(fingerprint_of(new_ca)) != std::string::npos);
}

TEST_CASE("a rotation goes on without who is missing, but not without a majority or the leader")
{
	Office office;
	office.take_guest_in();
	CHECK(office->ca_rotate(std::string(without_missing), "bob").error().kind == ErrorKind::not_found);
	CHECK(office->ca_rotate("at once", "bob").error().kind == ErrorKind::invalid_argument);
	REQUIRE(office->ca_rotate("", "alice"));
	CHECK(office->ca_rotate(std::string(without_missing), "bob").error().kind == ErrorKind::conflict);
	CaReport told;
	for (const std::string &ca : certificates_in((**office.store().get("ca/cert")).value))
		told.trusts.push_back(fingerprint_of(ca));
	office.commit({state::put(report_key(office.self), to_json(told))});
	REQUIRE(office->ca_rotate(std::string(without_missing), "bob"));
	office->tick();
	CHECK_FALSE(office.has("ca/next_key"));
	CHECK(office->ca_show()->find(text(R"("without":[")", office.guest)) != std::string::npos);
	office.commit({state::put("ca/rotation", "rubbish")}); // costs the words, not the rotation
	office->tick();
	CHECK(office->ca_rotation().starts_with("a new cluster CA (unknown): waits for node "));
}
