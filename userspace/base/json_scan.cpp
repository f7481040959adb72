// Finds the end of JSON strings, nested values and literals.
#include "base/json_scan.h"

#include <algorithm>

namespace neuwerk {

namespace {

bool is_space(char c)
{
	return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

} // namespace

char JsonScan::next()
{
	while (at_ < text_.size() && is_space(text_[at_]))
		at_++;
	return at_ < text_.size() ? text_[at_++] : '\0';
}

std::string_view JsonScan::value()
{
	const char first = next();
	if (first == '\0')
		return {};
	const std::size_t begin = --at_;
	if (first == '"')
		skip_text();
	else if (first == '{' || first == '[')
		skip_nested();
	else
		while (at_ < text_.size() && !is_space(text_[at_]) && text_[at_] != ',' &&
		       text_[at_] != '}' && text_[at_] != ']')
			at_++;
	return text_.substr(begin, at_ - begin);
}

void JsonScan::skip_text()
{
	for (at_++; at_ < text_.size() && text_[at_] != '"'; at_++)
		if (text_[at_] == '\\')
			at_++;
	at_ = std::min(at_ + 1, text_.size());
}

void JsonScan::skip_nested()
{
	int depth = 0;
	do {
		if (text_[at_] == '"') {
			skip_text();
			continue;
		}
		if (text_[at_] == '{' || text_[at_] == '[')
			depth++;
		if (text_[at_] == '}' || text_[at_] == ']')
			depth--;
		at_++;
	} while (depth > 0 && at_ < text_.size());
}

std::string without_spaces(std::string_view value)
{
	std::string out(value.size(), '\0');
	char *end = out.data(); // Appending each of 64 MiB to the string takes several times as long.
	bool in_text = false, is_escaped = false;
	for (const char c : value) {
		if (!in_text && is_space(c))
			continue;
		*end++ = c;
		if (c == '"' && !is_escaped)
			in_text = !in_text;
		is_escaped = in_text && c == '\\' && !is_escaped;
	}
	out.resize(static_cast<std::size_t>(end - out.data()));
	return out;
}

} // namespace neuwerk
