// Determines which rules and policies use rejects, internal traffic, tunnel protocols or inbound rules.
#pragma once

#include "policy/model/policy.h"

#include <netinet/in.h>

#include <algorithm>

namespace neuwerk::model {

[[nodiscard]] inline bool is_tunnel(std::uint8_t protocol)
{
	return protocol == IPPROTO_ESP || protocol == IPPROTO_GRE;
}

[[nodiscard]] inline bool names_tunnel(const Rule &rule)
{
	return is_tunnel(rule.match.protocol.value_or(0)) ||
	       std::ranges::any_of(rule.match.more_protocols, is_tunnel);
}

[[nodiscard]] inline bool is_internal(const Rule &rule)
{
	return rule.match.is_internal;
}

[[nodiscard]] inline bool has_rejects(const Policy &policy)
{
	return policy.default_rejects ||
	       std::ranges::any_of(policy.source_groups, [](const SourceGroup &group) {
		       return group.default_rejects || std::ranges::any_of(group.rules, &Rule::rejects);
	       });
}

[[nodiscard]] inline const char *action_name(Action action, bool rejects)
{
	if (action == Action::allow)
		return "allow";
	return rejects ? "reject" : "deny";
}

} // namespace neuwerk::model
