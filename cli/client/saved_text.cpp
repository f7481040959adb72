// Decodes text files and extracts tokens from them.
#include "client/saved_text.h"

#include "base/saved_text.h"
#include "base/spelling.h"
#include "base/text.h"
#include "client/json.h"

#include <algorithm>
#include <cctype>
#include <sstream>
#include <vector>

namespace neuwerk::cli {

namespace {

// Quotes and blanks that word processors and web pages add.
constexpr std::string_view ornaments[] = {
	" ",
	"\t",
	"\n",
	"\"",
	"'",
	"`",
	",",
	";",
	"\xc2\xa0" /* no-break space */,
	"\xef\xbb\xbf",
	"\xe2\x80\x8b" /* zero-width space */,
	"\xe2\x80\x98",
	"\xe2\x80\x99",
	"\xe2\x80\x9c",
	"\xe2\x80\x9d",
	"\xe2\x80\x9e",
};

void strip_ornaments(std::string_view &words)
{
	for (bool is_done = false; !is_done;) {
		is_done = true;
		for (const std::string_view each : ornaments) {
			while (words.starts_with(each))
				words.remove_prefix(each.size()), is_done = false;
			while (words.ends_with(each))
				words.remove_suffix(each.size()), is_done = false;
		}
	}
}

bool is_token_character(char c)
{
	return std::isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.';
}

// Three parts of base64url, joined by dots (RFC 7519).
bool is_token(std::string_view words)
{
	return std::ranges::count(words, '.') == 2 && std::ranges::all_of(words, is_token_character) &&
	       !words.starts_with('.') && !words.ends_with('.') && !words.contains("..");
}

// Returns the words of a line that may be a token, without comments, prefixes and quotes.
std::vector<std::string> words_of(std::string_view line)
{
	strip_ornaments(line);
	if (line.starts_with('#'))
		return {};
	std::vector<std::string> words;
	std::istringstream stream{std::string(line)};
	for (std::string word; stream >> word;) {
		std::string_view rest = word;
		if (const auto equals = rest.find('='); equals != rest.npos)
			rest.remove_prefix(equals + 1); // NEUWERK_TOKEN=…
		strip_ornaments(rest);
		const std::string word_of_token = lower(rest);
		const bool is_introduction = rest.empty() || word_of_token == "bearer" ||
					     word_of_token == "export" || word_of_token == "authorization:" ||
					     word_of_token == "token:";
		if (!is_introduction)
			words.emplace_back(rest);
	}
	return words;
}

} // namespace

Result<std::string> decoded(std::string_view bytes, const std::string &origin)
{
	std::string converted;
	const auto read = utf8_of(bytes, converted);
	if (!read)
		return fail(ErrorKind::invalid_argument, neuwerk::text(origin, ": ", read.error().what));
	const std::string_view text = *read;
	std::string out;
	for (std::size_t i = 0; i < text.size(); i++)
		if (text[i] != '\r' || (i + 1 < text.size() && text[i + 1] != '\n'))
			out += text[i] == '\r' ? '\n' : text[i];
	return out;
}

Result<std::string> token_in(std::string_view bytes, const std::string &origin)
{
	const auto no_token = [&](std::string_view cause) {
		return fail(ErrorKind::invalid_argument, text(origin, ": ", cause));
	};
	auto content = NW_TRY(decoded(bytes, origin));
	if (content.contains("-----BEGIN "))
		return no_token("this is a PEM certificate or key, not a token: pass certificates with --ca");
	if (const auto json = Json::parse(content); json && json->is_object()) {
		const std::string token = (*json)["token"].text();
		return token.empty() ? no_token("JSON without a member \"token\"")
				     : Result<std::string>(token);
	}
	std::string joined; // a token that a mail program cut into lines
	std::vector<std::string> all, tokens;
	std::istringstream lines(content);
	for (std::string line; std::getline(lines, line);)
		for (std::string &word : words_of(line)) {
			joined += word;
			if (is_token(word))
				tokens.push_back(word);
			all.push_back(std::move(word));
		}
	if (all.empty())
		return no_token("empty: there is no token in it");
	if (is_token(joined))
		return joined;
	if (tokens.size() == 1)
		return tokens[0];
	if (tokens.size() > 1)
		return no_token(text(tokens.size(), " tokens in it: keep one"));
	if (all.size() > 1)
		return no_token("no token in it: one line that starts with eyJ is expected");
	if (!std::ranges::all_of(all[0], [](char c) { return c > ' ' && c < '\x7f'; }))
		return no_token("a token holds plain letters and digits only; copy it again");
	return all[0];
}

} // namespace neuwerk::cli
