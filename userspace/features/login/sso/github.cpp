// Reads /user, and the lists below it that the role mapping needs.
#include "features/login/sso/github.h"

#include "base/text.h"
#include "features/login/sso/role_mapping.h"

#include <algorithm>

namespace neuwerk::sso {

namespace {

constexpr std::size_t page_item_count = 100, page_limit_count = 20;
using Items = std::vector<json::object>;

Result<Items> fetch_list(const CodeFlow &flow, std::string_view name, const std::string &access_token)
{
	const std::string url = text(flow.endpoints.userinfo, '/', name);
	Items items;
	for (std::size_t page = 1; page <= page_limit_count; page++) {
		const auto body = NW_TRY(api::get_from_provider(
			flow.provider, text(url, "?per_page=", page_item_count, "&page=", page),
			access_token));
		boost::system::error_code error;
		const json::value list = json::parse(body, error);
		if (!list.is_array())
			return fail(ErrorKind::unavailable, text(url, " returned no JSON array"));
		for (const json::value &item : list.get_array())
			if (item.is_object())
				items.push_back(item.get_object());
		if (list.get_array().size() < page_item_count)
			return items;
	}
	return fail(ErrorKind::unavailable,
		    text(url, " has ", items.size(), " or more entries, which is the limit"));
}

// A company address is often not the primary one, so the address that gives the highest role is used.
void add_email(Claims &claims, const Items &addresses, const SsoProvider &provider)
{
	const auto with = [&](const json::object &address) {
		Claims candidate = claims;
		candidate["email"] = claim_text(address, "email");
		candidate["email_verified"] = claim_text(address, "verified") == "true";
		return candidate;
	};
	const auto rank = [&](const json::object &address) {
		const auto user = map_user(provider, with(address));
		return std::tuple(user.has_value(), user && user->role == "admin",
				  claim_text(address, "primary") == "true");
	};
	if (!addresses.empty())
		claims = with(*std::ranges::max_element(addresses, {}, rank));
}

Result<> add_groups(Claims &claims, const CodeFlow &flow, const std::string &access_token)
{
	const auto organisations = fetch_list(flow, "orgs", access_token);
	const auto teams = NW_TRY(organisations ? fetch_list(flow, "teams", access_token) : organisations);
	json::array &groups = claims["groups"].emplace_array();
	for (const json::object &organisation : *organisations)
		groups.emplace_back(claim_text(organisation, "login"));
	for (const json::object &team : teams)
		groups.emplace_back(claim_text(team, "organization.login") + '/' + claim_text(team, "slug"));
	return {};
}

} // namespace

Result<Claims> github_claims(const CodeFlow &flow, const std::string &access_token)
{
	const auto body =
		NW_TRY(api::get_from_provider(flow.provider, flow.endpoints.userinfo, access_token));
	const json::object user = json_fields::object_of(body).value_or(json::object());
	const std::string id = claim_text(user, "id");
	Claims claims{{"sub", id}, {"id", id}, {"login", claim_text(user, "login")}};
	Result<> added = uses_groups(flow.provider) ? add_groups(claims, flow, access_token) : Result<>();
	if (added && uses_email(flow.provider))
		added = fetch_list(flow, "emails", access_token).transform([&](const Items &addresses) {
			add_email(claims, addresses, flow.provider);
		});
	return added.transform([&] { return claims; });
}

} // namespace neuwerk::sso
