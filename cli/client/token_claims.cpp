// Decodes the payload of a JSON Web Token.
#include "client/token_claims.h"

#include "base/crypto/crypto.h"
#include "client/json.h"

namespace neuwerk::cli {

std::optional<TokenClaims> read_claims(std::string_view token)
{
	const auto start = token.find('.');
	const auto end = token.rfind('.');
	if (start == std::string_view::npos || start == end)
		return std::nullopt;
	const auto payload = crypto::from_base64url(token.substr(start + 1, end - start - 1));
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
