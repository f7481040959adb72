// Matches the objects of Kubernetes scopes against selectors, and keeps an address set for each combination
// of them.
#pragma once

#include "controller/sets/named/set_writer.h"
#include "policy/sets/sets.h"
#include "policy/sets/lists/scope_lines.h"

#include <mutex>

namespace neuwerk::sets {

using Selectors = std::vector<model::KubernetesSource>; // ascending

[[nodiscard]] Scope scope_of(const model::KubernetesSource &selector);

// Safe from every thread.
class SelectorSets {
public:
	explicit SelectorSets(SetWriter writer) : writer_(std::move(writer)) {}

	// Takes the new content of a scope; null: it has none. The address sets follow in sync().
	void put(const std::string &list_name, SharedList list);
	// Creates the sets that the selectors need with the current objects.
	[[nodiscard]] Result<std::vector<policy::Members>> bind(const Selectors &selectors);
	// Writes the changes since the last call. It leaves out the addresses for which `active` has no
	// alias, and returns whether there are any.
	[[nodiscard]] Result<bool> sync(const policy::Resolved *active);
	void recheck_all(); // in the next sync(), for a new policy
	void erase_unused(const policy::Resolved *active);

	// Returns "namespace/pod" or "node/name", or the empty string.
	[[nodiscard]] std::string workload_of(const Address &address) const;
	[[nodiscard]] Selectors matching(const Selectors &selectors, const Address &address) const;
	[[nodiscard]] std::size_t member_count(const model::KubernetesSource &selector) const;

private:
	struct Object {
		std::string scope, name, labels;
		bool is_terminating;
		bool operator==(const Object &) const = default;
	};
	// A terminating pod has lost its address if another pod has it.
	[[nodiscard]] static bool has_lost_address(const Object &object, std::span<const Object> sharing);
	struct Matcher {
		explicit Matcher(const model::KubernetesSource &selector);
		[[nodiscard]] bool matches(std::span<const Object> objects) const;

		std::string scope;
		std::vector<std::string> labels; // ",key=value,"
	};
	// It contains the addresses that match all of its selectors.
	struct Combination {
		std::string name;
		SetId id;
		std::vector<Matcher> matchers;
		std::set<Address> members;
	};
	[[nodiscard]] Selectors matching(const Selectors &selectors, std::span<const Matcher> matchers,
					 const Address &address) const;
	[[nodiscard]] bool contains(const Combination &combination, const Address &address) const;
	[[nodiscard]] Result<SetId> set_for(const Selectors &selectors);
	[[nodiscard]] Result<> write(Combination &combination, std::span<const Address> addresses, bool adds);

	mutable std::mutex mutex_;
	SetWriter writer_;
	Lists lists_;
	std::map<Address, std::vector<Object>>
		objects_; // A terminating pod and a new one can share an address.
	std::set<Address> changed_;
	std::map<Selectors, Combination> combinations_;
};

} // namespace neuwerk::sets
