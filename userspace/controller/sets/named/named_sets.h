// Enforces the lists of feeds and Kubernetes scopes, and binds them to each policy that is compiled.
//
//   Feeds, Kubernetes or the distribution stream ─► put() ─► address sets and name sets, and sets.db
//
// docs/internals/sets.md describes the design.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/context.h"
#include "controller/sets/named/feed_warnings.h"
#include "controller/sets/named/list_cache.h"
#include "controller/sets/named/list_wait.h"
#include "controller/sets/named/selector_sets.h"

#include <condition_variable>

namespace neuwerk::daemon {

class AddressSets;
class PolicyComponent;

// Safe from every thread after the phase `restore`, unless a function says otherwise.
class NamedSets final : public Component {
public:
	using Dependencies = Needs<PolicyComponent, AddressSets>;
	static constexpr Duration maintenance_period = std::chrono::seconds(1);
	static constexpr Duration compile_timeout = std::chrono::seconds(5); // for which put() waits
	static constexpr Duration retry_period = std::chrono::seconds(10);

	NamedSets(Context &context, PolicyComponent &policy, AddressSets &sets);

	Result<> start(Phase phase) override;
	void stop() override;
	void add_checks(Checks &checks) const override;

	// Each value replaces the list of that name, and null deletes it. Feeds are enforced when it returns.
	// If they cannot be, it returns the error and tries again later. Scopes follow within milliseconds.
	[[nodiscard]] Result<> put(sets::ListKind kind, const sets::Lists &changes);
	[[nodiscard]] sets::Lists lists(sets::ListKind kind) const;
	void set_feed_records(sets::FeedRecords records); // for warnings
	// A control plane offers its lists to data planes only after their producer has called this.
	void mark_complete(sets::ListKind kind);
	[[nodiscard]] bool is_complete(sets::ListKind kind) const;

	// A data plane calls this once it enforces its cache, which must not wait for lists.
	void expect_control_plane()
	{
		expects_control_plane_ = true;
	}

	// `prepare` gets the scopes of a policy before it is compiled for activation. Call this before the
	// start.
	void on_new_scopes(std::function<void(const std::set<sets::Scope> &)> prepare);
	[[nodiscard]] std::shared_ptr<const policy::Resolved> active_policy() const; // null: it uses no sets

	[[nodiscard]] std::shared_ptr<const sets::EnforcedFeeds> feeds() const
	{
		return feeds_.enforced();
	}
	[[nodiscard]] const sets::SelectorSets &selectors() const
	{
		return selectors_;
	}
	[[nodiscard]] sets::SetTables tables() const;

private:
	void restore();
	[[nodiscard]] std::vector<std::string> prepare(const model::Policy &policy) const;
	[[nodiscard]] Result<policy::SetBindings> bind(const model::Policy &policy);
	[[nodiscard]] policy::SetBindings bind_with(std::vector<policy::Members> members) const;
	[[nodiscard]] Result<> check_lists(const model::Policy &policy);
	void on_active(std::shared_ptr<const policy::Resolved> resolved);
	void await_compilation();
	void follow_changes(const std::stop_token &stop);
	[[nodiscard]] Result<> catch_up(const std::stop_token &stop);
	[[nodiscard]] Result<> update_feeds();
	void save_cache(std::unique_lock<std::mutex> cache_lock); // does nothing without the lock
	void maintain();
	void set_fault(std::string &fault, const Result<> &outcome);

	Context &context_;
	PolicyComponent &policy_;
	AddressSets &sets_;
	std::function<void(const std::set<sets::Scope> &)> on_new_scopes_ = [](const auto &) {};
	sets::FeedSets feeds_;
	sets::SelectorSets selectors_;
	std::mutex cache_mutex_;
	sets::ListCache cache_;
	std::atomic<bool> is_restored_ = false, expects_control_plane_ = false;
	Instant feed_retry_due_{}; // for maintenance_
	std::mutex update_mutex_;  // keeps the updates of feeds in the order of their lists

	mutable std::mutex mutex_; // for the members below
	std::condition_variable_any changed_;
	sets::CachedLists lists_;
	std::set<sets::ListKind> complete_;
	sets::FeedRecords feed_records_;
	sets::ListWait list_wait_;
	std::shared_ptr<const policy::Resolved> active_;
	bool has_policy_ = false;
	std::uint64_t requested_count_ = 0, followed_count_ = 0; // rounds of follow_changes()
	std::string feed_fault_, compile_fault_, cache_fault_;

	std::jthread follower_;
	LoopThread maintenance_;
};

[[nodiscard]] std::set<sets::Scope> scopes_of(const model::Policy &policy);

} // namespace neuwerk::daemon
