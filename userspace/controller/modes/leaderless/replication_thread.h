// Runs leaderless replication on its own thread, between the store and the fabric.
#pragma once

#include "controller/modes/raft/cluster_node.h"
#include "controller/modes/leaderless/policy_merger.h"
#include "controller/modes/leaderless/roster.h"
#include "controller/modes/leaderless/seniority.h"

namespace neuwerk::daemon {

// Safe from every thread.
class ReplicationThread final : leaderless::Host {
public:
	ReplicationThread(Context &context, PolicyComponent &policy, ClusterNode &cluster, FabricNode &fabric,
			  const PairRole &role, PolicyMerger::Prepare prepare_merge);
	~ReplicationThread() override;

	// Starts to version and replicate writes. A new node keeps its defaults back until share_defaults(),
	// so that those of an existing cluster can replace them first.
	[[nodiscard]] Result<> join(bool is_merge);
	[[nodiscard]] Result<> share_defaults();
	void stop();
	void receive(leaderless::Id from, std::string message);

	[[nodiscard]] RecordsStatus status() const;
	// Returns the status once `is_reached` holds, the time is over or cancel_waits() was called.
	RecordsStatus await(Duration timeout,
			    const std::function<bool(const RecordsStatus &)> &is_reached) const;
	void cancel_waits();

private:
	[[nodiscard]] Instant now() const override;
	[[nodiscard]] std::int64_t now_ms() const override;
	[[nodiscard]] leaderless::Id random_id() override;
	void send(leaderless::Id member, std::string message) override;
	[[nodiscard]] std::string introduction() const override;
	[[nodiscard]] bool admits(leaderless::Id member, const std::string &introduction) override;
	[[nodiscard]] Seniority seniority() const;

	void intercept(state::Write write, const consensus::Done &done);
	[[nodiscard]] Result<> mark_joined();
	void refresh_members();
	void tick();
	void merge_policies();
	void check_enforcement();
	void publish();

	Context &context_;
	PolicyComponent &policy_;
	state::Store &store_;
	Links &links_;
	const PairRole &role_;
	std::atomic<std::size_t> queued_write_count_ = 0, queued_message_count_ = 0;

	// Only the thread uses these.
	leaderless::VersionedStore versions_;
	leaderless::Replicator replicator_;
	PolicyMerger merger_;
	Roster roster_;
	bool is_joined_ = false, has_shared_defaults_ = false, is_checking_policy_ = false;
	std::uint64_t checked_policy_count_ = 0;
	std::int64_t joined_ms_ = 0;
	std::string policy_fault_;
	std::vector<std::string> logged_;

	mutable std::mutex mutex_;
	mutable std::condition_variable changed_;
	RecordsStatus status_;
	bool is_cancelled_ = false;

	EventLoop loop_;
	std::jthread thread_;
};

} // namespace neuwerk::daemon
