// Maps IP protocol numbers to names.
#include "client/protocols.h"

#include "base/address.h"

#include "base/spelling.h"

#include <algorithm>
#include <cctype>

namespace neuwerk::cli {

namespace {

// These IANA numbers supplement the protocols of base/address.h.
constexpr struct {
	const char *name;
	std::uint8_t number;
} others[] = {{"igmp", 2}, {"gre", 47}, {"esp", 50}, {"ah", 51}, {"ospf", 89}, {"sctp", 132}};

} // namespace

std::string protocol_name(const Json &protocol)
{
	std::string words = protocol.text();
	const auto number = parse_protocol(words);
	if (!number)
		return words;
	for (const auto &other : others)
		if (other.number == *number)
			return other.name;
	return format_protocol(*number);
}

std::string protocol_for_api(const std::string &words)
{
	const std::string name = lower(words);
	for (const auto &other : others)
		if (name == other.name)
			return std::to_string(other.number);
	return words;
}

} // namespace neuwerk::cli
