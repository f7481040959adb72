// Provides an in-memory cluster of one voter, and joiners, for the enrolment tests.
#pragma once

#include "base/text.h"
#include "cluster/enrolment/join_attempt.h"
#include "cluster/pki/fake_leader_records.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"

#include <doctest/doctest.h>

#include <algorithm>

namespace neuwerk::cluster {

// 2027-01-15: nothing in the tests depends on the day.
inline constexpr std::int64_t test_now_ms = 1'800'000'000'000;

inline BootstrapToken test_token(std::string kid = "k1")
{
	return {std::move(kid), std::string(32, 't'), std::nullopt, std::nullopt, {}, std::nullopt};
}

inline BootstrapToken data_plane_token()
{
	return {"planes",
		std::string(32, 'p'),
		std::nullopt,
		std::nullopt,
		{Role::data_plane, Role::relay},
		std::nullopt};
}

struct TestCluster {
	std::shared_ptr<FakeLeaderRecords> records = std::make_shared<FakeLeaderRecords>();
	BootstrapTokens tokens{{test_token(), data_plane_token()}, {}};
	std::string seed_id = crypto::random_uuid();
	std::string seed_key = crypto::generate_private_key(crypto::KeyType::p256);
	std::optional<Founding> founding;
	bool is_leader = true;
	std::vector<std::string> alive; // node ids
	std::vector<JoinEvent> events;
	JoinTime now;
	std::unique_ptr<JoinServer> server;

	explicit TestCluster(std::int64_t start_ms = test_now_ms)
	    : now{Instant{} + std::chrono::hours(1), start_ms}
	{
		auto founded = found_cluster({seed_id, 1, crypto::random_uuid(), "192.0.2.1:9600", seed_key},
					     tokens, start_ms);
		REQUIRE(founded);
		founding.emplace(std::move(*founded));
		records->now_ms = start_ms;
		REQUIRE(records->write({founding->operations, "test"}));
		records->write_count = 0;
		restart();
	}

	// Simulates a new process or a new leader: only the store's content survives.
	void restart()
	{
		server = std::make_unique<JoinServer>(JoinSurroundings{
			.records = records,
			.tokens = [this] { return Result<BootstrapTokens>(tokens); },
			.root_key =
				[this] {
					return root_key_of_node(
						seed_id, seed_key,
						records->value(text(key::node_root_keys, seed_id)));
				},
			.is_leader = [this] { return is_leader; },
			.forward =
				[](const JoinRequest &, const std::string &) {
					return JoinAnswer(std::unexpected(
						JoinRefusal{JoinStatus::unavailable, "no leader"}));
				},
			.is_alive =
				[this](const NodeRecord &node) {
					return std::ranges::find(alive, node.node_id) != alive.end();
				},
			.on_event = [this](const JoinEvent &event) { events.push_back(event); },
			.allowed_names = {"fw.example.net"},
		});
	}

	void pass(std::chrono::milliseconds time)
	{
		now.monotonic += time;
		now.unix_ms += time.count();
		records->now_ms = now.unix_ms;
	}

	[[nodiscard]] static Joiner joiner(Role role = Role::voter)
	{
		return {.node_id = crypto::random_uuid(),
			.incarnation = 7,
			.instance_id = crypto::random_uuid(),
			.endpoint = "192.0.2.2:9600",
			.role = role,
			.key_pem = crypto::generate_private_key(crypto::KeyType::p256),
			.token = role == Role::voter ? test_token() : data_plane_token()};
	}

	[[nodiscard]] JoinAttempt attempt(const Joiner &joiner) const
	{
		auto begun = JoinAttempt::begin(joiner, now.unix_ms);
		REQUIRE(begun);
		return std::move(*begun);
	}

	[[nodiscard]] JoinAnswer join(const Joiner &joiner, const std::string &source = "192.0.2.2")
	{
		return server->answer(attempt(joiner).request(), source, now);
	}

	[[nodiscard]] NodeRecord node(std::string_view node_id) const
	{
		const auto found = records->records.find(node_key(node_id));
		REQUIRE(found != records->records.end());
		auto record = node_record_of(found->second);
		REQUIRE(record);
		return *record;
	}

	void activate(std::string_view node_id) const
	{
		const auto plan = plan_activation(records->records.at(node_key(node_id)),
						  node(node_id).raft_id, now.unix_ms);
		REQUIRE(plan);
		REQUIRE(records->write({*plan, "test"}));
	}
};

} // namespace neuwerk::cluster
