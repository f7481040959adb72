// Finds the bytes to mask in one pass. The rules need no parser, because a superfluous mask changes nothing.
#include "base/yaml/masked_text.h"

#include "base/saved_text.h"
#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>
#include <array>
#include <functional>

namespace neuwerk::yaml {

namespace {

constexpr std::size_t nowhere = std::string_view::npos;
constexpr std::string_view hex_letters = "0123456789abcdef";

using ByteSet = std::array<bool, 256>;

constexpr ByteSet set_of(std::string_view bytes)
{
	ByteSet set{};
	for (const char byte : bytes)
		set[static_cast<unsigned char>(byte)] = true;
	return set;
}

constexpr ByteSet rewrite_candidates = set_of(":&*\\\r\n\x7f\xc2\xe2\xef");
constexpr ByteSet white_space = set_of(" \t\r\n"), before_token = set_of(" \t\r\n[{,");
constexpr ByteSet entry_end = set_of(",]}"), json_key_end = set_of("\"']}");
constexpr ByteSet brackets = set_of("[]{},");
constexpr ByteSet anchor_end = set_of(" \t\r\n[]{},\"'\\");
constexpr ByteSet anchor_letters = set_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");

// Both ends of the text count as line breaks.
bool is_in(const ByteSet &set, std::string_view text, std::size_t at)
{
	return set[at < text.size() ? static_cast<unsigned char>(text[at]) : '\n'];
}

bool is_masked_colon(std::string_view text, std::size_t at)
{
	if (is_in(white_space, text, at + 1))
		return false;
	if (!is_in(before_token, text, at - 1) && !is_in(entry_end, text, at + 1))
		return false;
	std::size_t before = at - 1;
	while (before != nowhere && is_in(white_space, text, before))
		before--;
	return text[at + 1] == ':' || !is_in(json_key_end, text, before); // {"key" :1} needs its colon
}

// The length of the character of rule 3 that starts `rest`, or 0.
std::size_t misread_bytes(std::string_view rest)
{
	if (rest[0] == '\x7f' || (rest[0] == '\r' && !rest.starts_with("\r\n")))
		return 1;
	if (rest[0] == '\xc2')
		return rest.size() > 1 && static_cast<unsigned char>(rest[1]) < 0xa0 ? 2 : 0;
	for (const std::string_view character :
	     {"\u2028", "\u2029", "\ufeff", "\xef\xbf\xbe", "\xef\xbf\xbf"})
		if (rest.starts_with(character))
			return character.size();
	return 0;
}

// Whether the line, without its comment, ends with the header of a block scalar, such as "key: |-".
bool opens_block_scalar(std::string_view content)
{
	const std::size_t header = content.find_last_not_of("+-123456789");
	return header != nowhere && (content[header] == '|' || content[header] == '>') &&
	       is_in(white_space, content, header - 1);
}

// Where the white space and the indicators of list items and explicit keys end that start a line.
std::size_t content_start(std::string_view line, std::size_t indent)
{
	std::size_t at = indent;
	while (at < line.size() &&
	       (line[at] == ' ' || line[at] == '\t' ||
		((line[at] == '-' || line[at] == '?') && is_in(white_space, line, at + 1))))
		at++;
	return at;
}

} // namespace

MaskedText::MaskedText(std::string_view original) : original_(original)
{
	for (std::size_t at = rewrite_line_start(0); at < original.size() && problem_.empty();)
		at = rewrite_candidates[static_cast<unsigned char>(original[at])] ? rewrite_at(at) : at + 1;
	if (copied_bytes_ > 0)
		rewritten_ += original.substr(copied_bytes_);
}

std::size_t MaskedText::rewrite_at(std::size_t at)
{
	const std::string_view rest = original_.substr(at);
	switch (rest[0]) {
	case '\n':
		return rewrite_line_start(at + 1);
	case ':':
		if (is_masked_colon(original_, at))
			mask(at);
		return at + 1;
	case '&':
	case '*':
		return is_in(before_token, original_, at - 1) ? mask_anchor_name(at + 1) : at + 1;
	case '\\':
		if (rest.starts_with("\\'"))
			mask(at);
		return at + (rest.starts_with("\\\\") ? 2 : 1);
	default:
		break;
	}
	const std::size_t bytes = misread_bytes(rest);
	for (std::size_t i = 0; i < bytes; i++)
		mask(at + i);
	return at + std::max<std::size_t>(bytes, 1);
}

std::size_t MaskedText::rewrite_line_start(std::size_t at)
{
	while (at < original_.size() && original_[at] == '\n')
		at++;
	const std::string_view line = original_.substr(at, original_.find('\n', at) - at);
	const std::size_t indent = line.find_first_not_of(' ');
	if (indent == nowhere || line[indent] == '\r' ||
	    (block_header_indent_ != nowhere && indent > block_header_indent_))
		return at;
	if (line.starts_with("%TAG") && ++tag_directive_count_ > tag_directive_limit_count)
		problem_ = neuwerk::text(place_of(original_, at), ": more than ", tag_directive_limit_count,
					 " %TAG directives");
	const std::size_t start = content_start(line, indent);
	const std::string_view rest = line.substr(start);
	const std::string_view content =
		rest.starts_with('#') ? "" : trimmed(rest.substr(0, rest.find(" #")));
	if (line[indent] != '\t' || content.empty() || is_in(brackets, content, 0))
		for (std::size_t i = indent; i < start; i++)
			if (line[i] == '\t')
				replace(at + i, " ");
	block_header_indent_ = opens_block_scalar(content) ? indent : nowhere;
	if (content.empty())
		return at + start;
	if (start == indent && start == open_key_column_ && (content[0] == '[' || content[0] == '{'))
		replace(at + start, content[0] == '[' ? " [" : " {");
	open_key_column_ = content.ends_with(':') ? start : nowhere;
	return at + start;
}

std::size_t MaskedText::mask_anchor_name(std::size_t at)
{
	for (; !is_in(anchor_end, original_, at) && problem_.empty(); at++) {
		if (original_[at] == ':' && is_in(white_space, original_, at + 1))
			break;
		if (!is_in(anchor_letters, original_, at))
			mask(at);
	}
	return at;
}

void MaskedText::mask(std::size_t at)
{
	if (++masked_bytes_ > masked_limit_bytes) {
		problem_ = neuwerk::text(place_of(original_, at), ": more than ", masked_limit_bytes,
					 " control characters, leading colons and symbols in anchor names");
		return;
	}
	if (prefix_.empty()) { // a text does not contain its own hash by accident, not even through escapes
		const std::size_t hash = std::hash<std::string_view>()(original_);
		prefix_ = "Z";
		for (unsigned shift = 0; shift < 32; shift += 4)
			prefix_ += hex_letters[hash >> shift & 15];
	}
	const auto byte = static_cast<unsigned char>(original_[at]);
	replace(at, prefix_);
	rewritten_.append({hex_letters[byte >> 4], hex_letters[byte & 15]});
}

void MaskedText::replace(std::size_t at, std::string_view replacement)
{
	rewritten_.append(original_.substr(copied_bytes_, at - copied_bytes_)).append(replacement);
	copied_bytes_ = at + 1;
}

std::string_view MaskedText::unmasked(std::string_view scalar, Context context, std::string &buffer) const
{
	if (prefix_.empty() || scalar.find(prefix_) == nowhere)
		return scalar;
	buffer.clear();
	const std::size_t mask_bytes = prefix_.size() + 2;
	for (std::size_t at = scalar.find(prefix_); at != nowhere && at + mask_bytes <= scalar.size();
	     at = scalar.find(prefix_)) {
		const std::string_view digits = scalar.substr(at + prefix_.size(), 2);
		const auto byte =
			static_cast<char>(hex_letters.find(digits[0]) << 4 | hex_letters.find(digits[1]));
		buffer += scalar.substr(0, at);
		scalar.remove_prefix(at + mask_bytes);
		if (byte == ':' && scalar.empty() && !buffer.empty() && context == Context::plain_flow_key)
			return trimmed(std::string_view(buffer)); // {key:} is a key without a value
		if (byte != '\\' || context != Context::double_quoted)
			buffer += byte;
	}
	return buffer += scalar;
}

MaskedText::Position MaskedText::position(std::size_t line, std::size_t character) const
{
	std::string_view rest = text();
	std::size_t number = 0;
	for (; number < line && rest.find('\n') != nowhere; number++)
		rest.remove_prefix(rest.find('\n') + 1);
	if (number < line) // libyaml ends the text with a line break of its own
		character = rest.size();
	std::size_t bytes = 0;
	for (; bytes < rest.size(); bytes++)
		if ((static_cast<unsigned char>(rest[bytes]) & 0xc0) != 0x80 && character-- == 0)
			break;
	std::string buffer;
	return {number + 1, unmasked(rest.substr(0, bytes), Context::other, buffer).size() + 1};
}

} // namespace neuwerk::yaml
