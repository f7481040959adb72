// Converts the deciding group and rule between the maps (abi/policy.h) and the document.
//
// The maps have 16 bits for a group, of which two values are reserved. Groups are therefore numbered in pages
// of 65,534, and the page is folded into the unused upper byte of the rule word. The first page changes no
// bit.
#pragma once

#include "abi/policy.h"

#include <compare>
#include <cstddef>
#include <cstdint>

namespace neuwerk::model {

inline constexpr std::size_t groups_per_page = NW_TARGET_GROUP;
inline constexpr std::size_t group_limit_count = 250'000;

// The page above the 16 bits of the maps; or NW_NO_GROUP, or NW_TARGET_GROUP.
using GroupNumber = std::uint32_t;

// These convert from and to the index in the document. A reserved number maps beyond every valid index.
[[nodiscard]] constexpr GroupNumber group_number_at(std::size_t index)
{
	return static_cast<GroupNumber>(index / groups_per_page << 16 | index % groups_per_page);
}
[[nodiscard]] constexpr std::size_t index_of_group(GroupNumber group)
{
	const std::size_t within = group & 0xffff;
	return within < groups_per_page ? (group >> 16) * groups_per_page + within : SIZE_MAX;
}

struct Decider {
	GroupNumber group;
	std::uint32_t rule; // its index in the group, NW_NO_RULE or NW_GRANT_RULE

	[[nodiscard]] static constexpr Decider of_words(std::uint16_t group_word, std::uint32_t rule_word)
	{
		const std::uint32_t page = (rule_word >> 31 ? ~rule_word : rule_word) >> page_shift;
		return {page << 16 | group_word, rule_word ^ page << page_shift};
	}
	[[nodiscard]] static constexpr Decider of(const nw_decision &decision)
	{
		return of_words(decision.group, decision.rule);
	}
	[[nodiscard]] static constexpr Decider of_audit(const nw_decision &decision)
	{
		return of_words(decision.audit_group, decision.audit_rule);
	}
	[[nodiscard]] constexpr std::uint16_t group_word() const
	{
		return static_cast<std::uint16_t>(group);
	}
	[[nodiscard]] constexpr std::uint32_t rule_word() const
	{
		return rule ^ (group >> 16) << page_shift;
	}
	auto operator<=>(const Decider &) const = default;

	static constexpr int page_shift = 24;
};

} // namespace neuwerk::model
