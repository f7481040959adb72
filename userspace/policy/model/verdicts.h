// Names and describes each verdict for counters, events and explanations.
#pragma once

#include "abi/verdict.h"

#include <algorithm>
#include <string_view>

namespace neuwerk::model {

struct VerdictRow {
	std::string_view name, fate, why;
};

// The last row describes a verdict that only another release knows.
inline constexpr VerdictRow verdict_rows[] = {
#define NW_VERDICT_ROW(name, fate, why) {#name, #fate, why},
	NW_VERDICTS(NW_VERDICT_ROW)
#undef NW_VERDICT_ROW
		{"unknown", "drop", ""}};

[[nodiscard]] constexpr const VerdictRow &verdict_row(std::size_t verdict)
{
	return verdict_rows[std::min<std::size_t>(verdict, NW_VERDICT_COUNT)];
}

[[nodiscard]] constexpr std::string_view verdict_name(std::size_t verdict)
{
	return verdict_row(verdict).name;
}

// Returns forward, slow, kernel or drop.
[[nodiscard]] constexpr std::string_view verdict_fate(std::size_t verdict)
{
	return verdict_row(verdict).fate;
}

[[nodiscard]] constexpr std::string_view verdict_why(std::size_t verdict)
{
	return verdict_row(verdict).why;
}

[[nodiscard]] constexpr bool allows(std::size_t verdict)
{
	return verdict_fate(verdict) == "forward" || verdict_fate(verdict) == "slow";
}

} // namespace neuwerk::model
