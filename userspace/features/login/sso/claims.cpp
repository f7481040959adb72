// Accepts the spellings of claims that common providers use.
#include "features/login/sso/claims.h"

#include "features/login/sso/sso_endpoints.h"
#include "base/text.h"
#include "features/login/sso/form.h"

#include <algorithm>
#include <cmath>

namespace neuwerk::sso {

namespace {

constexpr double clock_leeway_s = 60;
// By default, nginx refuses a response with more than 4 KiB of headers.
constexpr std::size_t displayed_limit_bytes = 1600, displayed_limit_count = 64;

std::string scalar_text(const json::value &value)
{
	if (value.is_string())
		return std::string(value.get_string());
	return value.is_number() || value.is_bool() ? json::serialize(value) : "";
}

std::optional<double> seconds_until(const Claims &claims, std::string_view name, std::int64_t now_s)
{
	const json::value *value = find_claim(claims, name);
	if (!value || !value->is_number())
		return std::nullopt;
	return value->to_number<double>() - static_cast<double>(now_s);
}

Result<> check_times(const Claims &claims, std::int64_t now_s)
{
	constexpr std::string_view advice = ": check the clocks of this node and of the provider";
	const auto left_s = seconds_until(claims, "exp", now_s);
	if (!left_s)
		return fail(ErrorKind::unauthenticated, "it has no expiry (exp)");
	if (!seconds_until(claims, "iat", now_s))
		return fail(ErrorKind::unauthenticated, "it has no time of issue (iat)");
	if (*left_s < -clock_leeway_s)
		return fail(ErrorKind::unauthenticated,
			    text("it expired ", std::llround(-*left_s), " s ago", advice));
	for (const char *name : {"nbf", "iat"})
		if (const double wait_s = seconds_until(claims, name, now_s).value_or(0);
		    wait_s > clock_leeway_s)
			return fail(
				ErrorKind::unauthenticated,
				text("its ", name, " is ", std::llround(wait_s), " s in the future", advice));
	return {};
}

bool is_for_client(const Claims &claims, std::string_view client_id)
{
	const json::value *audience = find_claim(claims, "aud"), *party = find_claim(claims, "azp");
	const json::value client(client_id);
	if (!audience || (party && *party != client))
		return false;
	return audience->is_array() ? std::ranges::count(audience->get_array(), client) != 0
				    : *audience == client;
}

} // namespace

const json::value *find_claim(const Claims &claims, std::string_view name)
{
	for (const Claims *object = &claims; object;) {
		const std::size_t dot = name.find('.');
		if (const json::value *value = json_fields::member(*object, name);
		    value || dot == std::string_view::npos)
			return value;
		const json::value *parent = object->if_contains(name.substr(0, dot));
		object = parent ? parent->if_object() : nullptr;
		name.remove_prefix(dot + 1);
	}
	return nullptr;
}

std::string claim_text(const Claims &claims, std::string_view name)
{
	const json::value *value = find_claim(claims, name);
	return value ? scalar_text(*value) : "";
}

std::vector<std::string> claim_list(const Claims &claims, std::string_view name)
{
	if (const json::value *value = find_claim(claims, name); value && value->is_array()) {
		std::vector<std::string> items;
		std::ranges::transform(value->get_array(), std::back_inserter(items), scalar_text);
		return items;
	}
	if (const json::value *value = find_claim(claims, name); value && value->is_object()) {
		std::vector<std::string> keys;
		for (const auto &[key, granted] : value->get_object())
			if (granted != false && !granted.is_null())
				keys.emplace_back(key);
		return keys;
	}
	const std::string list = claim_text(claims, name);
	const bool is_ldap_name = list.contains('='); // "cn=admins,dc=example"
	return is_ldap_name ? std::vector{list} : split_list(list, ',');
}

Result<> check_id_token(const Claims &claims, const ExpectedClaims &expected)
{
	const std::string issuer = claim_text(claims, "iss");
	const bool is_bare_google =
		expected.issuer == api::google_issuer && "https://" + issuer == expected.issuer;
	if (issuer != expected.issuer && !is_bare_google)
		return fail(ErrorKind::unauthenticated, text("its issuer is not ", expected.issuer));
	if (!is_for_client(claims, expected.client_id))
		return fail(ErrorKind::unauthenticated,
			    text("its audience is not the client ", expected.client_id));
	if (const json::array *audiences = claims.at("aud").if_array();
	    audiences && audiences->size() > 1 && !find_claim(claims, "azp"))
		return fail(ErrorKind::unauthenticated,
			    "it has several audiences and no authorised party (azp)");
	if (claim_text(claims, "nonce") != expected.nonce)
		return fail(ErrorKind::unauthenticated, "its nonce does not belong to this login");
	return check_times(claims, expected.now_s);
}

Result<> add_userinfo(Claims &claims, Claims userinfo)
{
	if (claim_text(userinfo, "sub") != claim_text(claims, "sub"))
		return fail(ErrorKind::unauthenticated,
			    "the userinfo endpoint describes another subject than the ID token");
	// email_verified applies only to the address in the same document.
	if (claim_text(userinfo, "email") != claim_text(claims, "email"))
		(find_claim(claims, "email") ? userinfo : claims).erase("email_verified");
	for (const auto &[name, value] : userinfo)
		if (!json_fields::member(claims, name))
			claims[name] = value;
	return {};
}

std::string displayed(Claims claims)
{
	for (const char *name : {"nonce", "at_hash", "c_hash", "s_hash", "sid", "session_state", "jti"})
		claims.erase(name);
	while (claims.size() > displayed_limit_count)
		claims.erase(claims.end() - 1);
	const auto size_of = [](const json::key_value_pair &claim) {
		return claim.key().size() + json::serialize(claim.value()).size();
	};
	while (percent_encoded(json::serialize(claims)).size() > displayed_limit_bytes) {
		auto *largest = std::ranges::max_element(claims, {}, size_of);
		if (json::array *list = largest->value().if_array(); list && list->size() > 1) {
			list->resize(list->size() * 3 / 4);
			list->back() = "...";
		} else {
			claims.erase(largest);
		}
	}
	return json::serialize(claims);
}

} // namespace neuwerk::sso
