// Quotes scalars. The escapes that printable() writes are valid in the double quotes of YAML.
#include "base/yaml/quoting.h"

#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"

#include <boost/algorithm/string/replace.hpp>

#include <algorithm>

namespace neuwerk::yaml {

namespace {

constexpr std::size_t implicit_key_limit_bytes = 1024; // of YAML
constexpr std::string_view constants[] = {"true", "false", "null", "yes", "no", "on", "off", "y", "n"};

// Such as 1_000, 0b11 and 2027-01-08.
bool is_number_or_date_of_1_1(std::string_view word)
{
	const bool is_date = word.size() == 10 && word[4] == '-' && word[7] == '-';
	return (word[0] == '.' || (word[0] >= '0' && word[0] <= '9')) &&
	       (is_date || word.contains('_') || word.starts_with("0b"));
}

// YAML 1.1 reads 1e3 as text.
std::string with_full_exponent(std::string number)
{
	const std::size_t exponent = number.find_first_of("eE");
	if (exponent == std::string::npos)
		return number;
	if (number[exponent + 1] != '-' && number[exponent + 1] != '+')
		number.insert(exponent + 1, "+");
	return number.contains('.') ? number : number.insert(exponent, ".0");
}

// YAML allows U+FFFE and U+FFFF only as escapes.
std::string without_noncharacters(std::string quoted)
{
	boost::replace_all(quoted, "\xef\xbf\xbe", "\\ufffe");
	boost::replace_all(quoted, "\xef\xbf\xbf", "\\uffff");
	return quoted;
}

} // namespace

bool is_plain_word(std::string_view text)
{
	constexpr std::string_view plain =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
	return !text.empty() && !text.starts_with('-') &&
	       text.find_first_not_of(plain) == std::string_view::npos &&
	       !std::ranges::contains(constants, lower(text)) && !is_number_or_date_of_1_1(text);
}

std::string double_quoted(std::string_view text)
{
	return without_noncharacters('"' + printable(text, Escape::controls_and_quotes) + '"');
}

std::string with_colon(std::string_view key, std::size_t indent)
{
	return key.size() < implicit_key_limit_bytes ? text(key, ':')
						     : text("? ", key, '\n', std::string(indent, ' '), ':');
}

std::string from_json(std::string_view scalar)
{
	const bool is_number = scalar[0] == '-' || (scalar[0] >= '0' && scalar[0] <= '9');
	return is_number ? with_full_exponent(std::string(scalar)) : without_noncharacters(printable(scalar));
}

} // namespace neuwerk::yaml
