// Finds out whether the verdict on a TCP connection to a name depends on the address of that name.
#pragma once

#include "policy/model/policy.h"

#include <array>
#include <optional>

namespace neuwerk::names {

// What one rule or default can do to a TCP connection.
struct AddressUse {
	std::vector<model::PortRange> ports = {};     // empty: all
	std::optional<std::uint32_t> hosts_rule = {}; // the index of the rule, if it has hosts
	// Indexed by is_ipv4(): whether it matches some destinations of that family, and whether all.
	std::array<bool, 2> matches_some = {true, true}, matches_all = {true, true};
	bool may_deny = false;
	bool is_final = true; // It has no further condition, so no later rule is reached.

	bool operator==(const AddressUse &) const = default;
};

// In the order of evaluation, with the default of the group.
[[nodiscard]] std::vector<AddressUse> address_uses_of(const model::SourceGroup &group);
[[nodiscard]] bool selects_addresses(const model::Rule &rule);

} // namespace neuwerk::names
