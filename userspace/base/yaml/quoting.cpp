// Quotes scalars. The escapes that printable() writes are valid in the double quotes of YAML.
#include "base/yaml/quoting.h"

#include "base/printable.h"

namespace neuwerk::yaml {

bool is_plain_word(std::string_view text)
{
	constexpr std::string_view plain =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./";
	return !text.empty() && !text.starts_with('-') &&
	       text.find_first_not_of(plain) == std::string_view::npos;
}

std::string double_quoted(std::string_view text)
{
	return '"' + printable(text, Escape::controls_and_quotes) + '"';
}

} // namespace neuwerk::yaml
