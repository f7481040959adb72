// Parses, patches and validates the settings of an SSO provider.
#include "features/login/sso/sso_provider.h"

#include "api/handling/handling.h"
#include "store/records/sso_fields.h"
#include "base/json_fields.h"
#include "base/text.h"

#include <algorithm>
#include <limits>

namespace neuwerk::api {

namespace {

std::unexpected<Error> refuse(std::string what)
{
	return fail(ErrorKind::invalid_argument, std::move(what));
}

void drop_blank(std::optional<std::string> &value)
{
	if (value && is_blank(*value))
		value.reset();
}

// Reads the fields that POST and PUT share. Blank URLs and claims become nullopt.
void read_common(Fields &fields, SsoProvider &provider)
{
	fields.optional("enabled", provider.is_enabled);
	fields.optional("display_order", provider.display_order);
	using Order = std::numeric_limits<std::int32_t>;
	if (provider.display_order < Order::min() || provider.display_order > Order::max())
		fields.refuse(text("display_order: ", provider.display_order, " does not fit 32 bits"));
	for (const auto &[key, member] : records::sso_urls)
		fields.optional(key, provider.*member);
	for (const auto &[key, member] : records::sso_claims)
		fields.optional(key, provider.*member);
	fields.optional("pkce_required", provider.pkce_required);
	fields.optional("default_role", provider.default_role,
			{std::begin(records::sso_roles), std::end(records::sso_roles)});
	fields.optional("session_ttl_secs", provider.session_ttl_s);
	records::read_login_options(fields, provider);
	for (const auto &[key, member] : records::sso_urls)
		drop_blank(provider.*member);
	for (const auto &[key, member] : records::sso_claims)
		drop_blank(provider.*member);
}

// A list in the request replaces the old one. Its items are trimmed, and blank items are dropped.
void replace_lists(Fields &fields, SsoProvider &provider)
{
	for (const auto &[key, member] : records::sso_lists) {
		std::optional<std::vector<std::string>> sent;
		fields.optional(key, sent);
		if (!sent)
			continue;
		std::erase_if(*sent, is_blank);
		for (std::string &item : *sent)
			item = std::string(trimmed(item));
		provider.*member = std::move(*sent);
	}
}

bool has_default_role(std::string_view body)
{
	return json_fields::member(json_fields::object_of(body).value_or(boost::json::object()),
				   "default_role") != nullptr;
}

// A request that says nothing about the other users admits none of them.
void default_to_mapped_users(SsoProvider &provider, std::string_view body)
{
	if (!provider.requires_role_mapping && provider.allowed_email_domains.empty() &&
	    !has_default_role(body))
		provider.requires_role_mapping = true;
}

Result<> check_url(std::string_view field, std::string_view value)
{
	const auto url = parse_url(trimmed(value));
	if (!url)
		return refuse(text(field, " must be an absolute url: ", url.error().what));
	if (url->host.empty())
		return refuse(text(field, " must be an absolute url: empty host"));
	if (!is_safe_to_call(*url))
		return refuse(text(field, " must use https (or loopback http)"));
	return {};
}

Result<> check_bounds(const SsoProvider &provider)
{
	if (provider.session_ttl_s < 1)
		return refuse("session_ttl_secs must be >= 1");
	if (provider.session_ttl_s > records::sso_session_ttl_max_s)
		return refuse(text("session_ttl_secs must be <= ", records::sso_session_ttl_max_s));
	if (provider.ca_pem &&
	    (!crypto::not_after(*provider.ca_pem) || provider.ca_pem->contains("PRIVATE KEY")))
		return refuse("ca_cert_pem must contain PEM certificates and no private key");
	for (const auto &[key, member] : records::sso_urls)
		if (provider.*member)
			NW_TRY(check_url(key, *(provider.*member)));
	return {};
}

} // namespace

Result<SsoProvider> read_new_provider(std::string_view body, const crypto::SealingKey &sealing)
{
	SsoProvider provider;
	std::string secret;
	Fields fields(body);
	fields.required("name", provider.name);
	fields.required("kind", provider.kind,
			{std::begin(records::sso_kinds), std::end(records::sso_kinds)});
	fields.required("client_id", provider.client_id);
	fields.optional("client_secret", secret);
	fields.optional("subject_claim", provider.subject_claim);
	read_common(fields, provider);
	for (const auto &[key, member] : records::sso_lists) {
		fields.optional(key, provider.*member);
		std::erase_if(provider.*member, is_blank);
	}
	NW_TRY(fields.result());
	if (is_blank(provider.name))
		return refuse("provider name is required");
	if (is_blank(provider.client_id))
		return refuse("client_id is required");
	if (is_blank(secret))
		return refuse("client_secret is required");
	if (is_blank(provider.subject_claim))
		provider.subject_claim = "sub";
	default_to_mapped_users(provider, body);
	provider.default_reads_clients = provider.default_reads_clients.value_or(has_default_role(body));
	NW_TRY(check_bounds(provider));
	provider.client_secret_envelope = crypto::seal(sealing, secret);
	return provider;
}

Result<SsoProvider> patch_provider(SsoProvider provider, std::string_view body,
				   const crypto::SealingKey &sealing)
{
	std::string secret;
	Fields fields(body);
	const auto keep_if_blank = [&](std::string_view key, std::string &into) {
		std::string value;
		fields.optional(key, value);
		if (!is_blank(value))
			into = std::move(value);
	};
	keep_if_blank("name", provider.name);
	keep_if_blank("client_id", provider.client_id);
	keep_if_blank("client_secret", secret);
	keep_if_blank("subject_claim", provider.subject_claim);
	read_common(fields, provider);
	replace_lists(fields, provider);
	// Fields treats null as absent, but here null selects the default.
	if (const auto sent = json_fields::object_of(body);
	    sent && sent->contains("require_role_mapping") && sent->at("require_role_mapping").is_null()) {
		provider.requires_role_mapping.reset();
		default_to_mapped_users(provider, body);
	}
	NW_TRY(fields.result());
	NW_TRY(check_bounds(provider));
	if (!secret.empty())
		provider.client_secret_envelope = crypto::seal(sealing, secret);
	return provider;
}

} // namespace neuwerk::api
