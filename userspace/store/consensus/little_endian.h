// Numbers as bytes, the least significant first: how this room writes them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace neuwerk::consensus {

inline void put_little(std::string &out, std::uint64_t value, std::size_t bytes)
{
	for (std::size_t i = 0; i < bytes; i++)
		out.push_back(static_cast<char>(value >> (8 * i)));
}

inline std::uint64_t little_at(std::string_view data, std::size_t from, std::size_t bytes)
{
	std::uint64_t value = 0;
	for (std::size_t i = 0; i < bytes; i++)
		value |= std::uint64_t{static_cast<unsigned char>(data[from + i])} << (8 * i);
	return value;
}

} // namespace neuwerk::consensus
