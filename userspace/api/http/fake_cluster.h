// Provides a fake cluster of any size for tests. Its peers are functions.
#pragma once

#include "api/http/cluster.h"

#include <functional>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

namespace neuwerk::api {

inline const std::string node_a = "00000000-0000-0000-0000-00000000000a"; // 10
inline const std::string node_b = "00000000-0000-0000-0000-00000000000b"; // 11
inline const std::string node_c = "00000000-0000-0000-0000-00000000000c"; // 12

// A test may change the fields while no request runs.
class FakeCluster final : public Cluster {
public:
	using Peer = std::function<Result<Response>(const PassedRequest &)>;

	RaftView raft;
	// Runs while a request waits for a leader. If it is empty, no leader is elected.
	std::function<RaftView(const std::string &last)> elected;
	bool has_majority = true;
	std::map<std::string, Peer> peers; // without one: unavailable
	ClusterState view;
	std::function<bool(std::uint64_t)> reaches = [this](std::uint64_t index) {
		return index <= raft.index;
	};
	Result<std::vector<std::string>> voters = std::vector<std::string>{node_a, node_b};
	Result<std::string> administered = std::string("{}");
	std::vector<std::string> without_policy;

	struct Passed {
		std::string node_id;
		PassedRequest request;
	};
	[[nodiscard]] std::vector<Passed> passed() const
	{
		const std::lock_guard lock(mutex_);
		return passed_;
	}
	[[nodiscard]] std::vector<std::string> asked() const // the recorded calls of the functions below
	{
		const std::lock_guard lock(mutex_);
		return asked_;
	}

	[[nodiscard]] RaftView raft_view() const override
	{
		return raft;
	}
	[[nodiscard]] RaftView await_leader(const std::string &last) const override
	{
		return elected ? elected(last) : raft;
	}
	[[nodiscard]] std::uint64_t applied_index() const override
	{
		return raft.index;
	}
	Result<std::string> address_of(const std::string &node_id) override
	{
		if (!peers.contains(node_id))
			return fail(ErrorKind::unavailable, "node " + node_id + ": no connection");
		return "https://10.0.0." + node_id.substr(35) + ":8443";
	}
	Result<Response> pass(const std::string &node_id, const PassedRequest &request) override
	{
		{
			const std::lock_guard lock(mutex_);
			passed_.push_back({node_id, request});
		}
		const auto peer = peers.find(node_id);
		if (peer == peers.end())
			return fail(ErrorKind::unavailable, "node " + node_id + ": no connection");
		return peer->second(request);
	}
	[[nodiscard]] Result<ClusterState> state() const override
	{
		return view;
	}
	bool confirm_leadership() override
	{
		return has_majority;
	}
	bool wait_for(std::uint64_t index) override
	{
		return reaches(index);
	}
	std::vector<std::string> wait_for_policy(std::uint64_t revision) override
	{
		note("wait for policy " + std::to_string(revision));
		return without_policy;
	}
	Result<std::vector<std::string>> remove_member(const std::string &id, bool force,
						       const std::string &actor) override
	{
		note("remove " + id + (force ? " force " : " ") + actor);
		return voters;
	}
	Result<std::vector<std::string>> replace_voters(const std::vector<std::string> &ids, bool force,
							const std::string &actor) override
	{
		std::string what = "voters";
		for (const std::string &id : ids)
			what += " " + id;
		note(what + (force ? " force " : " ") + actor);
		return voters;
	}
	Result<std::string> administer(const std::string &verb, const std::string &argument,
				       const std::string &actor) override
	{
		note(verb + " '" + argument + "' " + actor);
		return administered;
	}

	// Sets up three voters. This node is the leader a, and c is two entries behind.
	void lead()
	{
		raft = {.leads = true, .leader = node_a, .index = 40};
		const auto node = [&](const std::string &node_id, std::string raft_id,
				      std::uint64_t matched) {
			const bool is_self = node_id == node_a;
			return ClusterNode{.node_id = node_id,
					   .raft_id = std::move(raft_id),
					   .endpoint = "10.0.0." + node_id.substr(35) + ":9600",
					   .role = is_self ? "leader" : "follower",
					   .is_voter = true,
					   .is_self = is_self,
					   .status = "active",
					   .matched = matched,
					   .connected = true,
					   .expires_s = 1'800'000'000,
					   .heard_ms = is_self ? std::nullopt : std::optional(3ULL),
					   .last_error = {}};
		};
		view = {.cluster_id = "11111111-1111-4111-8111-111111111111",
			.self = node_a,
			.raft_view = raft,
			.term = 7,
			.last_index = 42,
			.commit_index = 42,
			.epoch = 1,
			.voter_count = 3,
			.quorum = 2,
			.losses_survived = 1,
			.policy_revision = 5,
			.plan = {},
			.nodes = {node(node_a, "1", 42), node(node_b, "2", 42), node(node_c, "3", 40)},
			.removed = {},
			.warnings = {}};
	}
	void follow(const std::string &leader)
	{
		raft = {.leads = false, .leader = leader, .index = 40};
	}

private:
	void note(std::string what)
	{
		const std::lock_guard lock(mutex_);
		asked_.push_back(std::move(what));
	}

	mutable std::mutex mutex_;
	std::vector<Passed> passed_;
	std::vector<std::string> asked_;
};

} // namespace neuwerk::api
