// Holds a parsed policy that can be packed into a fifth of its memory while its successor is compiled.
#pragma once

#include "policy/model/policy.h"

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace neuwerk::daemon {

// Packing loses nothing, and unpacking cannot fail. Not thread-safe, not even get().
class PackablePolicy {
public:
	explicit PackablePolicy(model::Policy policy) : policy_(std::move(policy)) {}

	// Ends the lifetime of the rules that get() has returned.
	void pack();
	// Unpacks the rules if they are packed.
	[[nodiscard]] const model::Policy &get() const;
	[[nodiscard]] model::Policy &get();
	[[nodiscard]] std::size_t rule_count() const;

	struct PackedRules {
		std::size_t count = 0;
		std::string bytes;
		std::vector<Indirect<model::Tls>> tls;
		std::vector<Indirect<model::SetReferences>> sets;
	};

private:
	void unpack() const;

	mutable model::Policy policy_;
	mutable std::vector<PackedRules> packed_; // by group; empty: `policy_` has the rules
};

} // namespace neuwerk::daemon
