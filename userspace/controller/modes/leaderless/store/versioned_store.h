// Keeps a Replica in the node's store. A record and its version always change in one transaction.
#pragma once

#include "base/crypto/crypto.h"
#include "controller/modes/leaderless/store/divergence.h"

namespace neuwerk::leaderless {

struct Conflict {
	Id id;
	std::uint64_t revision; // its number in the history
	std::string author, time, message, node;
	bool has_yielded = false; // The node had it before it joined.
};

// Returns true if the write changes a record that members share.
[[nodiscard]] bool is_shared(const state::Write &write);
// Returns true if a person has written a shared record here, or the node has served with a policy.
[[nodiscard]] Result<bool> has_own_records(const state::Store &store);

// For one thread, which every write of a shared record must pass.
class VersionedStore final : public Storage {
public:
	VersionedStore(state::Store &store, crypto::SealingKey sealing, Host &host,
		       std::string node_name = "");

	// Reads the versions unless they are in memory. It is needed again after a write with an unknown
	// outcome.
	[[nodiscard]] Result<> load();
	// Gives a version to each record that changed without one: before the node joined, or under an older
	// release. A merge keeps a policy from the first start as a revision, not as a default.
	[[nodiscard]] Result<> import_unversioned(bool is_merge);
	[[nodiscard]] Result<state::Index> write(state::Write write);
	// Call it after a merge of received versions. If the cluster ran on its first policy, and revisions
	// have arrived that never saw it, it becomes a revision too, and so a visible conflict.
	[[nodiscard]] Result<> keep_displaced_policy();
	// Makes the first policy such a revision now, unless there is a revision already.
	[[nodiscard]] Result<> keep_first_policy();
	[[nodiscard]] bool has_policy() const;

	[[nodiscard]] std::vector<Conflict> conflicts() const; // unacknowledged, newest first
	// These two apply to diverged_versions(), which must not be empty.
	[[nodiscard]] Result<Divergence> divergence() const
	{
		return divergence_of(store_, replica_);
	}
	[[nodiscard]] Result<> write_merge(PolicyText merged);
	[[nodiscard]] Replica &replica()
	{
		return replica_;
	}
	[[nodiscard]] const Replica &replica() const
	{
		return replica_;
	}
	[[nodiscard]] std::uint64_t policy_change_count() const
	{
		return policy_change_count_;
	}

	[[nodiscard]] Result<Content> read(Id version) const override;
	[[nodiscard]] Result<> commit(const Commit &commit, const Replica &after) override;
	void prepare_to_send(Content &content) const override;
	void prepare_to_store(Content &content) const override;

private:
	[[nodiscard]] Result<> import_units();
	[[nodiscard]] Result<> import_policy(bool is_merge);
	[[nodiscard]] Result<> commit_to_store(const state::Write &write);

	state::Store &store_;
	const crypto::SealingKey sealing_;
	Host &host_;
	const std::string node_name_; // Each revision of the policy names the node that wrote it.
	Replica replica_;
	state::Write local_part_; // of the write in progress: its requirements and unshared records
	bool is_loaded_ = false, is_outcome_unknown_ = false, is_importing_ = false;
	Id displaced_policy_ = 0;
	std::uint64_t policy_change_count_ = 0;
};

} // namespace neuwerk::leaderless
