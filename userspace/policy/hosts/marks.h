// Stores properties of rules in the index of hosts, where the poller and the proxy can read them.
//
// A mark is an entry that ends with a label in upper case, so it covers no name. A reader that does not know
// a mark never finds it.
#pragma once

#include "policy/hosts/hosts.h"

#include <algorithm>

namespace neuwerk::hosts {

// `rule` is the value that a rule's entries have in the index.
inline constexpr std::uint32_t any_rule = 0xffff'ffff;

// The rule's wildcards and feeds open no private address.
[[nodiscard]] inline std::string public_only_mark(std::uint32_t rule)
{
	return std::to_string(rule) + ".P";
}
// The names of an entry may have private addresses all the same. Its value is a rule, or any_rule.
[[nodiscard]] inline std::string private_name_mark(std::string_view entry)
{
	return std::string(entry) + ".E";
}
// The rule matches a ClientHello without a server name.
inline constexpr std::string_view nameless_mark = "N";

// The entry `*` covers every mark too. It is the only one that covers the root.
[[nodiscard]] inline std::vector<std::uint32_t> find_mark(std::string_view index, std::string_view mark)
{
	return hosts::find(index, mark, "");
}

[[nodiscard]] inline bool opens_private_address(std::string_view index, std::uint32_t rule,
						std::string_view name)
{
	return find_mark(index, public_only_mark(rule)).empty() ||
	       std::ranges::any_of(find_mark(index, private_name_mark(name)),
				   [&](std::uint32_t each) { return each == rule || each == any_rule; });
}

} // namespace neuwerk::hosts
