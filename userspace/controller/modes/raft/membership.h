// Adapts a cluster::Member to the API, the readiness checks and the metrics.
//
//   open ─► joins or creates the cluster, unless enrolled ─► waits for the cluster's records ─► serves
#pragma once

#include "api/http/server.h"
#include "cluster/raft/member.h"
#include "base/crypto/crypto.h"
#include "controller/config/config.h"
#include "controller/modes/raft/policy_progress.h"
#include "controller/modes/raft/cluster_health.h"

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

struct ClusterNumbers;

// Safe from every thread, except open, serve_forwarded and stop.
class Membership final : public api::Cluster {
public:
	struct Options {
		Files &files;
		const ClusterConfig &config;
		state::Options store; // directory and limits
		// This key encrypts the secrets if the node creates a cluster.
		crypto::SealingKey sealing;
		std::function<std::int64_t()> now_ms; // Unix time
		// Sleeps; returns false if neuwerkd is stopping.
		std::function<bool(std::chrono::milliseconds)> wait;
		std::function<void(const Error &)> on_damage;          // as cluster::MemberOptions
		std::function<void(std::string_view)> on_waiting = {}; // as cluster::MemberOptions
	};
	// Blocks until the cluster's records are here.
	[[nodiscard]] static Result<std::unique_ptr<Membership>> open(Options given);
	~Membership() override; // stops

	[[nodiscard]] state::Store &store()
	{
		return member_->store();
	}
	[[nodiscard]] const cluster::MemberIdentity &identity() const
	{
		return member_->identity();
	}
	[[nodiscard]] Result<std::string> root_key() const; // the cluster's current key for secrets
	// This server answers forwarded requests. Without one they get 503.
	void serve_forwarded(api::Server *server)
	{
		server_ = server;
	}
	[[nodiscard]] ClusterHealth health() const;
	[[nodiscard]] ClockHealth clock() const;
	[[nodiscard]] ClusterNumbers numbers() const;
	// Sets what the other members and `cluster info` see. Call it periodically.
	void report_policy(cluster::PolicyReport report);
	// Reports that a seed belongs to another cluster; an empty text clears it. `is_fault` fails /ready.
	void report_mismatch(std::string mismatch, bool is_fault);
	// On the leader, transfers the leadership to the most up-to-date voter.
	void hand_over();
	void stop();

	[[nodiscard]] api::RaftView raft_view() const override;
	[[nodiscard]] api::RaftView await_leader(const std::string &last) const override;
	[[nodiscard]] std::uint64_t applied_index() const override
	{
		return member_->store().applied_index();
	}
	[[nodiscard]] Result<std::string> address_of(const std::string &node_id) override;
	[[nodiscard]] Result<api::Response> pass(const std::string &node_id,
						 const api::PassedRequest &passed) override;
	[[nodiscard]] Result<api::ClusterState> state() const override;
	[[nodiscard]] bool confirm_leadership() override
	{
		return member_->store().read_barrier().has_value();
	}
	[[nodiscard]] bool wait_for(std::uint64_t index) override;
	[[nodiscard]] std::vector<std::string> wait_for_policy(std::uint64_t revision) override;
	[[nodiscard]] Result<std::vector<std::string>> remove_member(const std::string &id, bool force,
								     const std::string &actor) override;
	[[nodiscard]] Result<std::vector<std::string>>
	replace_voters(const std::vector<std::string> &ids, bool force, const std::string &actor) override;
	[[nodiscard]] Result<std::string> administer(const std::string &verb, const std::string &argument,
						     const std::string &actor) override;

private:
	Membership() = default;
	// Returns why the leader is unreachable, if it is.
	[[nodiscard]] std::optional<std::string> lost_leader(consensus::NodeId leader) const;
	// Returns why another member refuses this node, if one does.
	[[nodiscard]] std::optional<std::string> refusal() const;
	[[nodiscard]] cluster::ForwardedReply answer(const cluster::ForwardedRequest &request) const;

	std::function<std::int64_t()> now_ms_;
	std::atomic<api::Server *> server_ = nullptr;
	PolicyProgress policy_;
	mutable std::mutex mismatch_mutex_;
	std::string mismatch_;
	bool mismatch_is_fault_ = false;
	Duration election_timeout_{};
	std::unique_ptr<cluster::Member> member_; // last, because its threads call answer()
};

} // namespace neuwerk::daemon
