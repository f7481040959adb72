// Decodes one character of UTF-8. Overlong forms, surrogates and values beyond U+10FFFF are invalid.
#pragma once

#include <cstddef>
#include <string_view>

namespace neuwerk {

struct Utf8Character {
	char32_t code = 0;
	std::size_t bytes = 0; // 0 if the text does not start with valid UTF-8
};

// `text` must not be empty.
[[nodiscard]] inline Utf8Character first_character(std::string_view text)
{
	const auto lead = static_cast<unsigned char>(text[0]);
	if (lead < 0x80)
		return {lead, 1};
	const std::size_t bytes = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : 2;
	if (lead < 0xc2 || lead > 0xf4 || bytes > text.size())
		return {};
	char32_t code = lead & (0xffu >> (bytes + 1));
	for (std::size_t i = 1; i < bytes; i++) {
		const auto next = static_cast<unsigned char>(text[i]);
		if ((next & 0xc0) != 0x80)
			return {};
		code = code << 6 | (next & 0x3f);
	}
	constexpr char32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	const bool is_valid = code >= least[bytes] && code <= 0x10ffff && (code < 0xd800 || code > 0xdfff);
	return is_valid ? Utf8Character{code, bytes} : Utf8Character{};
}

} // namespace neuwerk
