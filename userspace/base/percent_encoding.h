// Escapes every byte except the unreserved characters of RFC 3986.
#pragma once

#include "base/spelling.h"

namespace neuwerk {

[[nodiscard]] inline std::string percent_encoded(std::string_view bytes)
{
	constexpr std::string_view digits = "0123456789ABCDEF";
	std::string encoded;
	for (const char character : bytes) {
		const auto byte = static_cast<unsigned char>(character);
		if (is_plain_name({&character, 1}) || character == '.' || character == '~')
			encoded += character;
		else
			encoded += {'%', digits[byte / 16], digits[byte % 16]};
	}
	return encoded;
}

} // namespace neuwerk
