// Parses a DNS name from user input.
#pragma once

#include "base/result.h"
#include "base/text.h"

namespace neuwerk {

// Returns the name in lower case, without a trailing dot.
[[nodiscard]] inline Result<std::string> parse_host_name(std::string_view written)
{
	constexpr std::size_t limit_bytes = 253;
	std::string name(written.substr(0, written.size() - written.ends_with('.')));
	for (char &letter : name)
		if (letter >= 'A' && letter <= 'Z')
			letter = static_cast<char>(letter - 'A' + 'a');
	if (name.empty() || name.size() > limit_bytes ||
	    text('.', name, '.').find("..") != std::string::npos ||
	    name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos)
		return fail(ErrorKind::invalid_argument,
			    text('\'', written.substr(0, limit_bytes),
				 "' is no host name: letters, digits, '-' and '_' between dots"));
	return name;
}

} // namespace neuwerk
