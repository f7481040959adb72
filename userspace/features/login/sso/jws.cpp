// Chooses the algorithm and the key, and lets libjose check the signature.
#include "features/login/sso/jws.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "features/login/sso/form.h"

#include <jansson.h>
extern "C" {
#include <jose/jws.h>
}

#include <algorithm>
#include <array>
#include <memory>

namespace neuwerk::sso {

namespace {

namespace json = boost::json;
using json_fields::text_member;

// The key set is public, so anyone could create a signature with HS256.
constexpr std::array<std::string_view, 9> algorithms{"RS256", "RS384", "RS512", "PS256", "PS384",
						     "PS512", "ES256", "ES384", "ES512"};

auto to_jansson(const json::object &object)
{
	return std::unique_ptr<json_t, void (*)(json_t *)>(
		json_loads(json::serialize(object).c_str(), 0, nullptr), json_decref);
}

bool is_signed_by(const json::object &jws, const json::object &key)
{
	const auto jose_jws = to_jansson(jws), jose_key = to_jansson(key);
	return jose_jws && jose_key && jose_jws_ver(nullptr, jose_jws.get(), nullptr, jose_key.get(), false);
}

bool is_candidate(const json::object &key, const std::string &algorithm,
		  const std::optional<std::string> &kid)
{
	return text_member(key, "kty") == (algorithm.starts_with("ES") ? "EC" : "RSA") &&
	       text_member(key, "use").value_or("sig") == "sig" &&
	       text_member(key, "alg").value_or(algorithm) == algorithm &&
	       (!kid || text_member(key, "kid") == kid);
}

} // namespace

Result<std::string> verified_payload(std::string_view token, std::string_view key_set)
{
	std::vector<std::string> parts = split_list(token, '.');
	parts.resize(3);
	const auto header = json_fields::object_of(crypto::from_base64url(parts[0]).value_or(""));
	if (!header || std::ranges::count(token, '.') != 2)
		return fail(ErrorKind::unauthenticated,
			    "it is not a signed JWT; encrypted tokens are not supported");
	const std::string algorithm = text_member(*header, "alg").value_or("");
	if (std::ranges::count(algorithms, std::string_view(algorithm)) == 0)
		return fail(ErrorKind::unauthenticated,
			    text("the algorithm '", algorithm,
				 "' is not accepted: configure RS256, PS256 or ES256 at the provider"));
	if (header->contains("crit"))
		return fail(ErrorKind::unauthenticated, "it requires an unsupported extension (crit)");
	const json::value keys = json_fields::object_of(key_set).value_or(json::object())["keys"];
	if (!keys.is_array())
		return fail(ErrorKind::unauthenticated, "the provider's jwks_uri returns no keys");
	const auto kid = text_member(*header, "kid");
	const json::object jws{{"protected", parts[0]}, {"payload", parts[1]}, {"signature", parts[2]}};
	for (const json::value &key : keys.get_array())
		if (key.is_object() && is_candidate(key.get_object(), algorithm, kid) &&
		    is_signed_by(jws, key.get_object()))
			return crypto::from_base64url(parts[1]);
	return fail(ErrorKind::unauthenticated,
		    text("its signature matches no key that the provider publishes (kid '", kid.value_or(""),
			 "')"));
}

} // namespace neuwerk::sso
