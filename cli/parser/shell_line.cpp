// Implements the quoting rules that bash, zsh and fish share: backslashes, single quotes and double quotes.
#include "shell_line.h"

#include <algorithm>
#include <cctype>

namespace neuwerk::cli {

namespace {

bool is_one_of(char letter, std::string_view letters)
{
	return letters.contains(letter);
}

bool is_of_name(char letter)
{
	return letter == '_' || std::isalnum(static_cast<unsigned char>(letter)) != 0;
}

// Whether a backslash takes the meaning from `next`.
bool is_escaped(char next, char quote, bool is_fish)
{
	if (quote == '\'')
		return is_fish && is_one_of(next, "'\\");
	return quote == 0 || is_one_of(next, is_fish ? "\"$\\\n" : "\"$\\`\n");
}

// Appends the value of the variable at the start of `rest` to `word`. Returns the bytes that it took, or 0.
std::size_t expand_variable(std::string_view rest, const Variable &variable, std::string &word)
{
	std::string name = "HOME";
	std::size_t length = 1;
	if (rest.starts_with('$')) {
		const bool has_braces = rest.starts_with("${");
		rest.remove_prefix(has_braces ? 2 : 1);
		name.assign(rest.begin(), std::ranges::find_if_not(rest, is_of_name));
		if (has_braces && !rest.substr(name.size()).starts_with('}'))
			return 0;
		length = name.size() + (has_braces ? 3 : 1);
	}
	const auto value = variable ? variable(name.c_str()) : std::nullopt;
	word += value.value_or("");
	return value ? length : 0;
}

} // namespace

ShellLine split_shell_line(std::string_view line, const ShellSyntax &syntax)
{
	ShellLine split;
	char &quote = split.open_quote;
	bool is_in_word = false; // "" is a word too
	std::size_t before_quote_bytes = 0;
	while (!line.empty()) {
		std::string &word = split.words.back();
		const char letter = line[0];
		std::size_t taken = 1;
		if (line.starts_with("\\\n") && quote != '\'') {
			line.remove_prefix(2);
			continue;
		}
		const bool is_blank = quote == 0 && is_one_of(letter, " \t\n");
		if (is_blank) {
			if (is_in_word)
				split.words.emplace_back();
			split.kept_bytes = 0;
		} else if (letter == '\\' &&
			   is_escaped(line.size() > 1 ? line[1] : '\\', quote, syntax.is_fish)) {
			word += line.substr(1, 1);
			taken = std::min<std::size_t>(2, line.size());
		} else if (quote == 0 ? is_one_of(letter, "'\"") : letter == quote) {
			quote = quote == 0 ? letter : '\0';
			before_quote_bytes = word.size();
		} else {
			const bool is_variable =
				(letter == '$' && quote != '\'') || (!is_in_word && line.starts_with("~/"));
			taken = is_variable ? expand_variable(line, syntax.variable, word) : 0;
			if (taken == 0) {
				word += letter;
				taken = 1;
			}
			if (quote == 0 && is_one_of(letter, syntax.word_breaks)) // bash replaces an @ too.
				split.kept_bytes = word.size() - (letter == '@' ? 1 : 0);
		}
		is_in_word = !is_blank;
		line.remove_prefix(taken);
	}
	if (quote != 0)
		split.kept_bytes = before_quote_bytes;
	return split;
}

std::string quote_for_bash(std::string_view word, char open_quote)
{
	std::string out;
	for (const char letter : word) {
		const bool is_plain = is_of_name(letter) || static_cast<unsigned char>(letter) >= 0x80 ||
				      is_one_of(letter, "-./,+%:=@");
		if (letter == open_quote ||
		    (open_quote == '"' && letter == '!')) // Leaves the quotes for one letter.
			out += {open_quote, '\\', letter, open_quote};
		else if (open_quote == 0 ? !is_plain : open_quote == '"' && is_one_of(letter, "$`\\"))
			out += {'\\', letter};
		else
			out += letter;
	}
	// bash takes a quote at the start for the opening one, and a quote at the end for the closing one.
	if (open_quote != 0 && out.starts_with(open_quote))
		out.insert(0, 1, open_quote);
	if (open_quote != 0 && out.ends_with(open_quote))
		out += open_quote;
	return out;
}

} // namespace neuwerk::cli
