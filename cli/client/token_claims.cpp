// Decodes the payload of a JSON Web Token.
#include "client/token_claims.h"

#include "client/json.h"

namespace neuwerk::cli {

namespace {

// base64url without padding (RFC 4648 §5); nullopt: another character.
std::optional<std::string> from_base64url(std::string_view words)
{
	constexpr std::string_view alphabet =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
	std::string out;
	std::uint32_t bits = 0;
	int count = 0;
	for (const char c : words) {
		const auto value = alphabet.find(c);
		if (value == std::string_view::npos)
			return std::nullopt;
		bits = bits << 6 | static_cast<std::uint32_t>(value);
		count += 6;
		if (count >= 8) {
			count -= 8;
			out += static_cast<char>(bits >> count & 0xff);
		}
	}
	return out;
}

} // namespace

std::optional<TokenClaims> read_claims(std::string_view token)
{
	const auto start = token.find('.');
	const auto end = token.rfind('.');
	if (start == std::string_view::npos || start == end)
		return std::nullopt;
	const auto payload = from_base64url(token.substr(start + 1, end - start - 1));
	const auto json = payload ? Json::parse(*payload) : Result<Json>(Json());
	if (!json || !json->is_object())
		return std::nullopt;
	TokenClaims claims{.sub = (*json)["sub"].text(),
			   .end_s = static_cast<std::int64_t>((*json)["exp"].number())};
	claims.is_of_service_account = !(*json)["sa_id"].text().empty();
	for (const Json &role : (*json)["roles"].items())
		claims.is_of_admin |= role.text() == "admin";
	return claims;
}

} // namespace neuwerk::cli
