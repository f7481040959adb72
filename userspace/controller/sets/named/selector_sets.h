// Matches the objects of Kubernetes scopes against selectors, and keeps an address set for each combination
// of them.
#pragma once

#include "base/clock.h"
#include "controller/sets/named/set_writer.h"
#include "policy/sets/sets.h"
#include "policy/sets/lists/scope_lines.h"

#include <deque>
#include <mutex>

namespace neuwerk::sets {

using Selectors = std::vector<model::KubernetesSource>;       // ascending
using SharedPolicy = std::shared_ptr<const policy::Resolved>; // null: it uses no sets

[[nodiscard]] Scope scope_of(const model::KubernetesSource &selector);

// The last known members of a scope are in a list of their own, which older releases match with no selector.
[[nodiscard]] std::string stale_list_name(std::string_view list_name);
[[nodiscard]] std::string_view current_list_name(std::string_view list_name); // of either list
// Returns the changes that make the members of these lists stale.
[[nodiscard]] Lists made_stale(const Lists &scopes);

// Safe from every thread.
class SelectorSets {
public:
	static constexpr std::size_t former_workload_limit_count = 16'384;

	explicit SelectorSets(SetWriter writer) : writer_(std::move(writer)) {}

	// Takes the new content of some scopes; null: it has none. The address sets follow in sync().
	void put(const Lists &changes, Instant now = SystemClock().now());
	// Creates the sets that the selectors of the policy need. An address that waits for an alias is a
	// member in its old state and in its new one, because the policy is active before the address moves.
	[[nodiscard]] Result<std::vector<policy::Members>> bind(const model::Policy &policy);
	// Returns members with which a compilation gives every alias of the active policy again. An address
	// can move to any of these aliases later, also to one that has no member now.
	[[nodiscard]] std::vector<policy::Members> active_members() const;
	// Call it before a swap. Returns false if an address has moved since bind() to a state for which
	// `next` has no alias. Until activate(), addresses move only where `next` has an alias too.
	[[nodiscard]] bool prepare_swap(SharedPolicy next);
	void activate(SharedPolicy active); // after a swap
	// Writes the changes since the last call. It leaves out the addresses for which the policy has no
	// alias, and returns whether there are any.
	[[nodiscard]] Result<bool> sync();
	void erase_unused();

	// Returns "namespace/pod" or "node/name", or the empty string. A stale member has no name. The news
	// of a pod can follow its first connection, so a time without an owner belongs to the next one.
	[[nodiscard]] std::string workload_of(const Address &address, Instant time = Instant::max()) const;
	[[nodiscard]] Selectors matching(const Selectors &selectors, const Address &address) const;
	[[nodiscard]] std::size_t member_count(const model::KubernetesSource &selector) const;

private:
	struct Object {
		std::string scope, name, labels;
		bool is_terminating;
		[[nodiscard]] bool is_stale() const
		{
			return current_list_name(scope) != scope;
		}
		bool operator==(const Object &) const = default;
	};
	// A terminating pod has lost its address if another pod has it. A stale pod is no proof of that.
	[[nodiscard]] static bool has_lost_address(const Object &object, std::span<const Object> sharing);
	struct Matcher {
		explicit Matcher(const model::KubernetesSource &selector);
		[[nodiscard]] bool matches(std::span<const Object> objects) const;

		std::string scope;
		std::vector<std::string> labels; // ",key=value,"
	};
	// The selectors of a policy, and their stale forms.
	struct Classifier {
		explicit Classifier(Selectors selectors);
		explicit Classifier(const model::Policy &policy);
		[[nodiscard]] Selectors matching(std::span<const Object> objects) const;

		Selectors selectors;
		std::vector<Matcher> matchers;
	};
	// It contains the addresses that match all of its selectors.
	struct Combination {
		std::string name;
		SetId id;
		std::vector<Matcher> matchers;
		std::set<Address> members;

		[[nodiscard]] bool matches(std::span<const Object> objects) const;
	};
	struct FormerWorkload {
		std::string name;
		Instant until;
	};
	using FormerWorkloads = std::multimap<Address, FormerWorkload>; // of one address, the oldest first

	// `owners` gets the workload that each changed address had before.
	void put(const std::string &list_name, SharedList list, std::map<Address, std::string> &owners);
	[[nodiscard]] std::string current_workload(const Address &address) const;
	[[nodiscard]] std::span<const Object> objects_of(const Address &address) const;
	// Calls `visit` with each address and the objects that the address sets reflect.
	void for_each_written(const auto &visit) const;
	[[nodiscard]] Result<SetId> set_for(const Selectors &selectors);
	[[nodiscard]] Result<bool> write_ready();
	[[nodiscard]] Result<> write(Combination &combination, std::span<const Address> addresses, bool adds);

	mutable std::mutex mutex_;
	SetWriter writer_;
	Lists lists_;
	std::map<Address, std::vector<Object>>
		objects_; // A terminating pod and a new one can share an address.
	std::map<Address, std::vector<Object>> changed_; // with the objects that the address sets reflect
	SharedPolicy active_, next_;
	FormerWorkloads former_;
	std::deque<FormerWorkloads::iterator> former_by_age_;
	std::map<Selectors, Combination> combinations_;
};

} // namespace neuwerk::sets
