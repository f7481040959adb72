// Measures the similarity of two words, allowing for case, plurals, typos and prefixes.
#include "client/similar_words.h"

#include "base/typing_errors.h"

#include <cctype>

namespace neuwerk::cli {

std::string plain(std::string_view word) // ServiceAccount, service_account
{
	std::string out;
	for (const char c : word)
		if (c != '-' && c != '_')
			out += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
	return out;
}

std::size_t cost_of(std::string_view typed_word, std::string_view known_word)
{
	const std::string typed = plain(typed_word), known = plain(known_word);
	if (typed == known)
		return typed_word == known_word ? 0 : 1;
	if (typed == known + 's' || known == typed + 's' ||
	    (typed.ends_with("ies") && known == typed.substr(0, typed.size() - 3) + 'y'))
		return 1;
	const std::size_t letters = typing_errors(typed, known);
	const std::size_t bearable = typed.size() <= 3 ? 1 : typed.size() <= 7 ? 2 : 3;
	if (letters <= bearable && letters < known.size() && letters + 1 < typed.size())
		return 1 + letters;
	return typed.size() >= 3 && known.starts_with(typed) ? 4 : unlike;
}

std::string nearest(std::string_view typed, const std::vector<std::string> &known)
{
	std::size_t best = unlike;
	std::string found;
	for (const std::string &each : known) {
		const std::size_t cost = cost_of(typed, each);
		if (cost == best)
			found.clear(); // Two words are equally close.
		if (cost < best) {
			best = cost;
			found = each;
		}
	}
	return best < unlike ? found : "";
}

} // namespace neuwerk::cli
