// Converts each accepted form of a UUID to the canonical one.
#include "api/handling/written_uuid.h"

#include "base/crypto/crypto.h"

namespace neuwerk::api {

namespace {

constexpr std::string_view urn_prefix = "urn:uuid:";
constexpr std::size_t uuid_digit_count = 32;
constexpr std::size_t uuid_hyphen_count = 4;

} // namespace

std::optional<std::string> parse_uuid(std::string_view text)
{
	std::string digits = lower(text);
	if (digits.starts_with(urn_prefix))
		digits.erase(0, urn_prefix.size());
	else if (digits.size() > 2 && digits.front() == '{' && digits.back() == '}')
		digits = digits.substr(1, digits.size() - 2);
	// Only digits and hyphens may remain. canonical_uuid alone would accept a prefix within braces.
	if (digits.size() != uuid_digit_count && digits.size() != uuid_digit_count + uuid_hyphen_count)
		return std::nullopt;
	return crypto::canonical_uuid(digits);
}

} // namespace neuwerk::api
