// Owns this node's store and identities. The store is replicated if the node is a cluster member.
#pragma once

#include "controller/modes/raft/leader_log.h"
#include "controller/modes/raft/membership.h"
#include "controller/policy/policy_component.h"
#include "controller/policy/settings_follower.h"
#include "store/identity/identity.h"

#include <thread>

namespace neuwerk::daemon {

struct Numbers;
struct RootKeyRotation;
class RollbackMonitor;
class RootKeys;
class SeedMonitor;

class ClusterNode final : public Component {
public:
	using Dependencies = Needs<PolicyComponent>;
	ClusterNode(Context &context, PolicyComponent &policy);
	~ClusterNode() override;

	Result<> start(Phase phase) override;
	void drain() override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;

	// These three are safe from every thread, at any time.
	[[nodiscard]] std::optional<ClusterHealth> cluster_health() const; // nullopt: standalone
	[[nodiscard]] StorageHealth storage_health() const;
	void add_numbers(Numbers &numbers) const;

	// The rest is valid once this component has finished the phase `records`.
	[[nodiscard]] state::Store &store() const
	{
		return membership_ ? membership_->store() : *standalone_store_;
	}
	[[nodiscard]] const crypto::SealingKey &sealing() const;
	[[nodiscard]] identity::Identity &identity() const
	{
		return *identity_;
	}
	[[nodiscard]] const std::string &node_id() const
	{
		return node_id_;
	}
	[[nodiscard]] Membership *membership() const // nullptr: standalone
	{
		return membership_.get();
	}
	[[nodiscard]] api::Cluster *cluster() const
	{
		return membership_.get();
	}
	// Calls `apply` on the control thread with the value of a setting: now, after commits and
	// periodically.
	void follow_setting(std::string_view key, SettingsFollower::Handler apply);

	// During the start, a member repeats `write` while it has no leader or loses a race with another
	// node.
	template <typename Write>
	[[nodiscard]] auto retry_write(const Write &write)
	{
		for (;;)
			if (auto result = write(); result || !wait_for_retry(result.error()))
				return result;
	}

private:
	[[nodiscard]] Result<RootKeyRotation> replace_root_key(const std::string &actor);
	[[nodiscard]] Result<> open_store();
	[[nodiscard]] Result<> open_records();
	void watch_records();
	void catch_up();
	void start_timers();
	void compare_with_members(); // on the control thread
	[[nodiscard]] bool wait_for_retry(const Error &error);
	void set_damage(std::string damage);

	Context &context_;
	PolicyComponent &policy_;
	std::mutex rotation_mutex_;
	mutable std::mutex damage_mutex_;
	std::string damage_;
	std::string node_id_;
	LeaderLog leader_log_;
	std::unique_ptr<RollbackMonitor> rollback_;
	std::unique_ptr<state::Store> standalone_store_;
	std::unique_ptr<Membership> membership_;
	std::unique_ptr<RootKeys> root_keys_;
	std::optional<SettingsFollower> settings_;
	std::shared_ptr<state::Store::Watch> policy_watch_, settings_watch_;
	std::unique_ptr<identity::Identity> identity_;
	std::unique_ptr<SeedMonitor> seeds_;
	std::jthread read_barrier_;
};

} // namespace neuwerk::daemon
