// What a policy says about a name that a client asks for (spec/dataplane §4.2), and what an answer then
// opens.
//
// Unlike packets, a query meets one group only: the first whose sources hold the client.
#pragma once

#include "policy/grant_sets.h"

#include <optional>

namespace neuwerk::names {

using GrantSets = std::vector<std::uint16_t>; // of one group (abi/grant.h), ascending

struct NameVerdict {
	bool is_allowed = false;
	model::GroupNumber group = NW_NO_GROUP;
	std::uint32_t rule = NW_NO_RULE; // none: no rule of the group knows the name
	bool denies = false;             // audit mode may allow it all the same
	GrantSets sets = {};
};

// Immutable, and safe from every thread. Names are in lower case, without a last dot.
class NameRules {
public:
	explicit NameRules(const model::Policy &policy = {model::Action::deny, {}, {}});

	[[nodiscard]] model::GroupNumber group_of(const Address &client) const;
	[[nodiscard]] NameVerdict judge(model::GroupNumber group, std::string_view name) const;
	// Who denies when only the rules in audit mode are asked, of all groups that hold the client.
	[[nodiscard]] std::optional<NameVerdict> audit(const Address &client, std::string_view name) const;

	[[nodiscard]] std::string_view
	group_name(model::GroupNumber group) const; // "default" for NW_NO_GROUP
	[[nodiscard]] std::string_view rule_name(model::GroupNumber group, std::uint32_t rule) const;
	[[nodiscard]] model::GroupNumber group_named(std::string_view name) const;
	[[nodiscard]] bool holds(model::GroupNumber group, const Address &client) const;
	// For each group of `before`, in its order: those that its clients have now.
	[[nodiscard]] std::vector<std::vector<model::GroupNumber>> successors(const NameRules &before) const;
	[[nodiscard]] bool has_hostname_rules() const;
	// Whether both say the same to every client about every name, as far as their rules show.
	[[nodiscard]] bool is_like(const NameRules &other) const;

private:
	struct Tables;
	std::shared_ptr<const Tables> tables_;
};

// As walk() of policy.h, when the destination was answered for this name to the packet's source.
[[nodiscard]] nw_decision walk(const policy::CompiledPolicy &policy, const NameRules &rules,
			       const model::Packet &query, std::string_view name);
} // namespace neuwerk::names
