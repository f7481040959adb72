// Serves the routes that manage SSO providers.
#include "features/login/sso/sso_provider.h"

#include "api/handling/handling.h"
#include "features/login/sso/sso_endpoints.h"
#include "store/records/sso_fields.h"
#include "base/json_fields.h"
#include "base/printable.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "base/typing_errors.h"
#include "store/records/records.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr long provider_test_limit_ms = 5000;
constexpr std::size_t unknown_key_limit_count = 16, unknown_key_limit_bytes = 64;

Result<std::string> id_of(const Call &call)
{
	auto id = parse_uuid(call.parameters.at(0));
	if (!id)
		return fail(ErrorKind::invalid_argument, "invalid provider id");
	return *id;
}

Result<SsoProvider> find(Services &services, const Call &call)
{
	const auto id = NW_TRY(id_of(call));
	return find_sso_provider(services.store, id);
}

Response show(const Result<SsoProvider> &provider)
{
	if (!provider)
		return error_response(provider.error());
	return {.body = view_of(*provider)};
}

// A misspelt restriction would admit every user, so it is refused. Clients may send other unknown keys.
Response write_checked(const Call &call, const std::function<Result<SsoProvider>()> &write)
{
	json::object known = json::parse(view_of(SsoProvider())).as_object();
	known["client_secret"] = nullptr;
	Headers warnings;
	for (const auto &field : json_fields::object_of(call.request.body).value_or(json::object())) {
		if (known.contains(field.key()) || warnings.size() == unknown_key_limit_count)
			continue;
		const std::string key = printable_ascii(field.key().substr(0, unknown_key_limit_bytes));
		const auto distance = [&](const json::key_value_pair &each) {
			return typing_errors(lower(key), each.key());
		};
		const auto &nearest = *std::ranges::min_element(known, {}, distance);
		if (distance(nearest) <= nearest.key().size() / 4)
			return error_response(
				400, text(key, ": unknown key; did you mean ", nearest.key_c_str(), '?'));
		warnings.emplace_back("X-Neuwerk-Warning", key + ": unknown key, which has no effect");
	}
	const auto provider = write();
	if (provider && provider->is_enabled && !requires_mapping(*provider))
		warnings.emplace_back(
			"X-Neuwerk-Warning",
			text("every user of this provider",
			     provider->allowed_email_domains.empty() ? "" : " in allowed_email_domains",
			     " can log in with the role ", unmapped_role(*provider),
			     ": set require_role_mapping to admit only listed users"));
	Response response = show(provider);
	std::ranges::move(warnings, std::back_inserter(response.headers));
	return response;
}

Response show_all(Services &services)
{
	const auto all = sso_providers(services.store);
	if (!all)
		return error_response(all.error());
	std::string body = "[";
	for (const SsoProvider &provider : *all)
		body += text(body.size() > 1 ? "," : "", view_of(provider));
	return {.body = body + "]"};
}

Result<SsoProvider> create(Services &services, const Call &call, state::Session &session)
{
	auto provider = NW_TRY(read_new_provider(call.request.body, services.sealing));
	const auto there = NW_TRY(session.list(records::key::sso_providers));
	if (there.size() >= records::sso_provider_limit_count)
		return fail(ErrorKind::resource_exhausted,
			    text("sso providers: there are ", there.size(), " already, the limit is ",
				 records::sso_provider_limit_count, ": delete some"));
	provider.id = crypto::random_uuid();
	provider.created_at = provider.updated_at = format_time(services.now_ms());
	const std::string key = records::sso_provider_key(provider.id);
	NW_TRY(session.write({state::require(key, 0), state::put(key, record_of(provider))}));
	return provider;
}

// A missing provider is reported before the body is validated.
Result<SsoProvider> update(Services &services, const Call &call, state::Session &session)
{
	const auto id = NW_TRY(id_of(call));
	const std::string key = records::sso_provider_key(id);
	Result<SsoProvider> after = SsoProvider{};
	const auto patch = [&](const std::optional<std::string> &current) -> Result<std::string> {
		if (!current)
			return fail(ErrorKind::not_found, "sso provider not found");
		auto before = NW_TRY(records::sso_provider_of(key, *current));
		after = patch_provider(std::move(before), call.request.body, services.sealing);
		if (!after)
			return std::unexpected(after.error());
		after->updated_at = format_time(services.now_ms());
		return record_of(*after);
	};
	NW_TRY(rewrite(session, key, patch));
	return after;
}

// 204 whether it existed or not.
Response remove(const Call &call, state::Session &session)
{
	const auto id = id_of(call);
	if (!id)
		return error_response(id.error());
	const std::string key = records::sso_provider_key(*id);
	const auto before = session.get(key);
	if (const auto written = session.write({state::erase(key)}); !written)
		return error_response(written.error());
	Response response{.status = 204};
	if (before && !*before)
		response.headers.emplace_back("X-Neuwerk-Warning", "there is no SSO provider " + *id);
	return response;
}

// Many providers answer an authorization request without parameters with 400, so discovery replaces it.
Result<std::string> probe(const SsoProvider &provider)
{
	const auto endpoints = NW_TRY(discover_endpoints(provider));
	if (uses_discovery(provider))
		return get_from_provider(provider, endpoints.jwks).transform([](const std::string &) {
			return std::string("discovery and signing keys reachable; only a login checks the "
					   "client id and secret");
		});
	const auto response = fetch({.url = endpoints.authorization,
				     .timeout_ms = provider_test_limit_ms,
				     .ca_pem = provider.ca_pem.value_or(""),
				     .wants_body = false});
	if (!response)
		return fail(ErrorKind::unavailable, "provider request failed: " + response.error().what);
	if (response->status < 200 || response->status >= 400)
		return fail(ErrorKind::unavailable,
			    text("authorization endpoint returned ", response->status));
	return "provider authorization endpoint reachable";
}

Response test(Services &services, const Call &call)
{
	const auto provider = find(services, call);
	if (!provider)
		return error_response(provider.error());
	if (provider->kind == "generic-oidc" && !provider->issuer_url)
		for (const auto &[key, member] : records::sso_urls)
			if (key != "issuer_url" && !(*provider.*member))
				return error_response(400, text(key, " is required"));
	const auto details = probe(*provider);
	return {.body = json::serialize(
			json::object{{"ok", details.has_value()},
				     {"details", details ? *details : details.error().what}})};
}

} // namespace

void add_sso_routes(Routes &routes, Services &services)
{
	constexpr std::string_view all = "/api/v1/settings/sso/providers";
	constexpr std::string_view one = "/api/v1/settings/sso/providers/{id}";
	const auto add = [&](Method method, std::string_view path, Reads reads,
			     Documentation documentation) -> Route & {
		documentation.tag = "Settings";
		return routes.emplace_back(Route{
			.method = method,
			.path = path,
			.access = Access::user,
			.reads = reads,
			.placement = method == Method::get ? Placement::leader_or_stale : Placement::leader,
			.documentation = std::move(documentation),
			.handle = nullptr});
	};
	add(Method::get, all, Reads::no_body,
	    {.summary = "List SSO providers, including disabled ones, without secrets",
	     .response = R"({"type":"array","items":{"$ref":"#/components/schemas/SsoProvider"}})"})
		.handle = [&services](const Call &) { return show_all(services); };
	add(Method::post, all, Reads::json_body,
	    {.summary = "Add an SSO provider", .request = "#SsoProviderCreate", .response = "#SsoProvider"})
		.change = [&services](const Call &call, state::Session &session) {
		return write_checked(call, [&] { return create(services, call, session); });
	};
	add(Method::get, one, Reads::no_body,
	    {.summary = "Get an SSO provider without its secret", .response = "#SsoProvider"})
		.handle = [&services](const Call &call) { return show(find(services, call)); };
	add(Method::put, one, Reads::json_body,
	    {.summary = "Update the given fields; \"\" clears URLs and claims",
	     .request = "#SsoProviderUpdate",
	     .response = "#SsoProvider"})
		.change = [&services](const Call &call, state::Session &session) {
		return write_checked(call, [&] { return update(services, call, session); });
	};
	add(Method::erase, one, Reads::no_body, {.summary = "Remove an SSO provider", .success = 204})
		.change = remove;
	add(Method::post, "/api/v1/settings/sso/providers/{id}/test", Reads::no_body,
	    {.summary = "Check that the provider is reachable", .response = "#SsoProviderTest"})
		.handle = [&services](const Call &call) { return test(services, call); };
}

} // namespace neuwerk::api
