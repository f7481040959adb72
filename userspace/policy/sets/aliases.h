// Gives each class of Kubernetes members an address of its own, which the groups of that class contain.
//
// Members are in one class if they match the same selectors and lie in the same static source networks. The
// packet pipeline and the DNS proxy replace a member's address by the alias, and then evaluate an ordinary
// policy. A pod that joins or leaves an existing class therefore changes only an address set.
#pragma once

#include "policy/sets/sets.h"

namespace neuwerk::policy {

// `out.policy` has all its static sources already.
[[nodiscard]] Result<> add_aliases(std::span<const Members> members, std::vector<Address> &special_sources,
				   Resolved &out);

} // namespace neuwerk::policy
