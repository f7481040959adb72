// Describes the text at the position of a syntax error.
#include "base/syntax_fault.h"

#include "base/printable.h"
#include "base/saved_text.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk {

namespace {

// The line around a byte, without the blanks that indent it.
std::string_view line_at(std::string_view document, std::size_t offset)
{
	const std::size_t start = document.substr(0, offset).rfind('\n') + 1; // npos + 1 is 0
	std::string_view line = document.substr(start, document.find_first_of("\r\n", start) - start);
	line.remove_prefix(std::min(line.find_first_not_of(" \t"), line.size()));
	return line;
}

// Describes a lookalike space or quote, after a semicolon. It also checks the previous line, which a parser
// may have joined with this one.
std::string lookalike_words(std::string_view document, std::size_t line)
{
	std::string found = lookalike_in(document, line);
	if (found.empty() && line > 1)
		found = lookalike_in(document, line - 1);
	return found.empty() ? found : "; " + found;
}

// Explains a stray Markdown fence. Returns "" for other lines.
std::string_view foreign_line(std::string_view line)
{
	if (line.starts_with("```"))
		return "this line is Markdown: delete it, and the one that closes it";
	return "";
}

} // namespace

std::string Quoted::operator()(std::string_view value) const
{
	constexpr std::size_t shown_bytes = 60;
	std::size_t end = std::min(value.size(), shown_bytes);
	while (end > 0 && end < value.size() && (static_cast<unsigned char>(value[end]) & 0xc0) == 0x80)
		end--; // do not cut a character in two
	return text('\'', printable(value.substr(0, end)), end < value.size() ? "…'" : "'");
}

std::string yaml_fault(std::string_view document, std::size_t line, std::size_t column,
		       std::string_view message)
{
	const std::string place = text("line ", line, ", column ", column, ": ");
	std::size_t start = 0, previous = 0;
	for (std::size_t i = 1; i < line && start < document.size(); i++) {
		previous = start;
		start = std::min(document.find('\n', start), document.size() - 1) + 1;
	}
	for (const std::size_t at : {start, previous}) {
		const std::string_view indent =
			document.substr(at, document.find_first_not_of(" \t", at) - at);
		if (indent.contains('\t'))
			return text(place, "a tab indents ", quoted(line_at(document, at)),
				    ": YAML allows only spaces");
	}
	const std::string_view words = line_at(document, start), foreign = foreign_line(words);
	const bool is_at_sign =
		column != 0 && start + column <= document.size() && document[start + column - 1] == '@';
	return text(place, foreign.empty() ? message : foreign, " at ", quoted(words),
		    is_at_sign && foreign.empty() ? "; a value that starts with '@' needs quotes" : "",
		    lookalike_words(document, line));
}

std::string json_fault(std::string_view document, std::size_t offset, std::string_view message,
		       Excerpt excerpt)
{
	constexpr std::string_view blanks = " \t\r\n";
	const std::string place = place_of(document, offset) + ": ";
	const std::size_t before = document.substr(0, offset).find_last_not_of(blanks);
	const std::size_t here = document.find_first_not_of(blanks, offset);
	if (here == std::string_view::npos)
		return place + "the document ends too early: is a closing bracket missing?";
	const bool ends_list = document[here] == '}' || document[here] == ']';
	if (ends_list && before != std::string_view::npos && document[before] == ',')
		return text(place, "the comma before this ", quoted(document.substr(here, 1)),
			    " is one too many (", place_of(document, before), ')');
	if (document.substr(here).starts_with("//") || document.substr(here).starts_with("/*"))
		return place + "JSON has no comments: write a key such as \"x-note\", or YAML";
	const std::string_view foreign = foreign_line(line_at(document, here));
	const auto lines =
		std::count(document.begin(), document.begin() + static_cast<std::ptrdiff_t>(here), '\n');
	const std::string excerpt_words =
		excerpt == Excerpt::shown ? " at " + quoted(line_at(document, here)) : std::string();
	return text(place, foreign.empty() ? message : foreign, excerpt_words,
		    lookalike_words(document, static_cast<std::size_t>(lines) + 1));
}

} // namespace neuwerk
