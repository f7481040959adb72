// Folds case with the C library's UTF-8 locale, whatever the locale of the process is.
#include "telemetry/history/words.h"

#include "base/spelling.h"
#include "policy/hosts/syntax/unicode.h"

#include <algorithm>
#include <climits>
#include <clocale>
#include <cstring>
#include <cwchar>
#include <cwctype>

namespace neuwerk::history {

namespace {

bool is_ascii(const std::string &text)
{
	return std::ranges::all_of(text, [](unsigned char byte) { return byte < 0x80; });
}

} // namespace

std::string folded(const std::string &text)
{
	static const locale_t utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
	if (!utf8 || is_ascii(text))
		return lower(text);
	const locale_t previous = uselocale(utf8);
	std::string out;
	std::string_view rest = text;
	for (std::mbstate_t reading{}, writing{}; !rest.empty();) {
		wchar_t letter = 0;
		// NOLINTNEXTLINE(concurrency-mt-unsafe): the call has its own conversion state
		const std::size_t read = std::mbrtowc(&letter, rest.data(), rest.size(), &reading);
		if (read == 0 || read > rest.size())
			break;
		std::array<char, MB_LEN_MAX> bytes{};
		letter = static_cast<wchar_t>(std::towlower(letter));
		// NOLINTNEXTLINE(concurrency-mt-unsafe): likewise
		const std::size_t written = std::wcrtomb(bytes.data(), letter, &writing);
		if (written > bytes.size())
			break;
		out.append(bytes.data(), written);
		rest.remove_prefix(read);
	}
	uselocale(previous);
	return rest.empty() ? out : lower(text);
}

bool has_word(const std::string &text, const std::string &word)
{
	return strcasestr(text.c_str(), word.c_str()) || (!is_ascii(text) && folded(text).contains(word));
}

bool name_has_word(const std::string &hostname, const std::string &word)
{
	return has_word(hostname, word) ||
	       (hostname.contains("xn--") && has_word(hosts::unicode_name(hostname), word));
}

} // namespace neuwerk::history
