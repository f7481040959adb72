// Names the three versions that take part in a merge.
#pragma once

#include <array>
#include <cstdint>

namespace neuwerk::policy {

enum class Side : std::uint8_t { base, mine, theirs };
inline constexpr std::array all_sides{Side::base, Side::mine, Side::theirs};
inline constexpr std::array edited_sides{Side::theirs, Side::mine};

[[nodiscard]] constexpr Side opposite(Side side)
{
	return side == Side::mine ? Side::theirs : Side::mine;
}

template <typename T>
struct ThreeWay {
	T base = {}, mine = {}, theirs = {};

	[[nodiscard]] T &operator[](Side side)
	{
		return side == Side::base ? base : side == Side::mine ? mine : theirs;
	}
	[[nodiscard]] const T &operator[](Side side) const
	{
		return side == Side::base ? base : side == Side::mine ? mine : theirs;
	}
	template <typename Function>
	[[nodiscard]] auto transform(const Function &function) const -> ThreeWay<decltype(function(base))>
	{
		return {function(base), function(mine), function(theirs)};
	}
};

} // namespace neuwerk::policy
