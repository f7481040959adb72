// Gives each class of Kubernetes members an address of its own, which the groups of that class contain.
//
// Members are in one class if they match the same selectors and lie in the same static source networks. The
// packet pipeline and the DNS proxy replace a member's address by the alias, and then evaluate an ordinary
// policy. A pod that joins or leaves an existing class therefore changes only an address set.
//
// A member is stale if its API server has been unreachable for the grace time. Its address may have another
// owner by then, so it must pass only what both a member and a stranger may send. It matches the stale form
// of a selector, and that form selects a copy of the group that only denies.
#pragma once

#include "policy/sets/sets.h"

namespace neuwerk::policy {

// No namespace has a colon, so the list of stale members has a name that no other list has.
inline constexpr std::string_view stale_prefix = "stale:";
inline constexpr std::string_view stale_group_suffix = ":stale"; // of the id of a copy

[[nodiscard]] model::KubernetesSource stale_form(model::KubernetesSource selector);
// Returns the stale forms of the selectors whose groups deny something, in ascending order.
[[nodiscard]] std::vector<model::KubernetesSource> stale_selectors_of(const model::Policy &policy);

// `out.policy` has all its static sources already.
[[nodiscard]] Result<> add_aliases(std::span<const Members> members, std::vector<Address> &special_sources,
				   Resolved &out);

} // namespace neuwerk::policy
