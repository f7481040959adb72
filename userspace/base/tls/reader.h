// Reads numbers and byte strings from the front of a message. Reads past its end return 0 or nothing.
#pragma once

#include <cstdint>
#include <string_view>

namespace neuwerk::tls {

struct Reader {
	std::string_view rest;
	bool is_cut = false; // a read went past the end

	std::string_view bytes(std::uint64_t count)
	{
		is_cut |= count > rest.size();
		const std::string_view taken = is_cut ? std::string_view() : rest.substr(0, count);
		rest.remove_prefix(is_cut ? rest.size() : count);
		return taken;
	}
	std::uint64_t number(std::size_t size)
	{
		std::uint64_t value = 0;
		for (const char byte : bytes(size))
			value = value << 8 | static_cast<std::uint8_t>(byte);
		return value;
	}
	// Reads a length-prefixed vector (RFC 8446 §3.4).
	std::string_view vector(std::size_t length_size)
	{
		return bytes(number(length_size));
	}
	// RFC 9000 §16
	std::uint64_t varint()
	{
		const std::uint64_t first = number(1);
		const std::size_t more = (std::size_t{1} << (first >> 6)) - 1;
		return (first & 0x3f) << (8 * more) | number(more);
	}
};

} // namespace neuwerk::tls
