// Encodes SSO providers for the store and for responses, and decodes their records.
#include "base/json_body/json_body.h"
#include "base/spelling.h"
#include "store/records/sso_fields.h"
#include "base/text.h"
#include "store/records/damaged.h"
#include "store/records/records.h"

#include <boost/json.hpp>

namespace neuwerk::records {

namespace json = boost::json;

namespace {

json::value value_of(const std::optional<std::string> &text)
{
	return text ? json::value(*text) : json::value();
}

json::value flag_of(std::optional<bool> flag)
{
	return flag ? json::value(*flag) : json::value();
}

json::object common_part(const SsoProvider &provider)
{
	json::object object{{"id", provider.id},
			    {"created_at", provider.created_at},
			    {"updated_at", provider.updated_at},
			    {"name", provider.name},
			    {"kind", provider.kind},
			    {"enabled", provider.is_enabled},
			    {"display_order", provider.display_order},
			    {"client_id", provider.client_id},
			    {"pkce_required", provider.pkce_required},
			    {"subject_claim", provider.subject_claim},
			    {"default_role", provider.default_role},
			    {"session_ttl_secs", provider.session_ttl_s},
			    {"token_endpoint_auth_method", provider.token_auth_method},
			    {"trust_unverified_email", provider.trusts_unverified_email},
			    {"require_role_mapping", flag_of(provider.requires_role_mapping)},
			    {"default_role_reads_clients", flag_of(provider.default_reads_clients)},
			    {"logout_at_provider", provider.logs_out_at_provider},
			    {"ca_cert_pem", value_of(provider.ca_pem)}};
	for (const auto &[key, member] : sso_urls)
		object[key] = value_of(provider.*member);
	for (const auto &[key, member] : sso_claims)
		object[key] = value_of(provider.*member);
	for (const auto &[key, member] : sso_lists)
		object[key] = json::array((provider.*member).begin(), (provider.*member).end());
	return object;
}

} // namespace

void read_login_options(json_body::Fields &fields, SsoProvider &provider)
{
	fields.optional("token_endpoint_auth_method", provider.token_auth_method,
			{"auto", client_secret_basic, client_secret_post});
	fields.optional("trust_unverified_email", provider.trusts_unverified_email);
	fields.optional("require_role_mapping", provider.requires_role_mapping);
	fields.optional("default_role_reads_clients", provider.default_reads_clients);
	fields.optional("logout_at_provider", provider.logs_out_at_provider);
	fields.optional("ca_cert_pem", provider.ca_pem);
	if (provider.ca_pem && is_blank(*provider.ca_pem))
		provider.ca_pem.reset();
}

std::string sso_provider_key(std::string_view id)
{
	return text(key::sso_providers, id);
}

std::string record_of(const SsoProvider &provider)
{
	json::object record = common_part(provider);
	record["client_secret_envelope"] = provider.client_secret_envelope;
	return json::serialize(record);
}

std::string view_of(const SsoProvider &provider)
{
	json::object view = common_part(provider);
	view["client_secret_configured"] = !provider.client_secret_envelope.empty();
	return json::serialize(view);
}

Result<SsoProvider> sso_provider_of(std::string_view key, std::string_view record)
{
	SsoProvider provider;
	json_body::Fields fields(record);
	fields.required("id", provider.id);
	fields.required("created_at", provider.created_at);
	fields.required("updated_at", provider.updated_at);
	fields.required("name", provider.name);
	fields.required("kind", provider.kind, {std::begin(sso_kinds), std::end(sso_kinds)});
	fields.required("enabled", provider.is_enabled);
	fields.optional("display_order", provider.display_order);
	fields.required("client_id", provider.client_id);
	fields.required("client_secret_envelope", provider.client_secret_envelope);
	fields.required("pkce_required", provider.pkce_required);
	fields.required("subject_claim", provider.subject_claim);
	fields.required("default_role", provider.default_role, {std::begin(sso_roles), std::end(sso_roles)});
	fields.optional("session_ttl_secs", provider.session_ttl_s);
	read_login_options(fields, provider);
	for (const auto &[name, member] : sso_urls)
		fields.optional(name, provider.*member);
	for (const auto &[name, member] : sso_claims)
		fields.optional(name, provider.*member);
	for (const auto &[name, member] : sso_lists)
		fields.optional(name, provider.*member);
	if (const auto read = fields.result(); !read)
		return std::unexpected(damaged(key, read.error().what));
	return provider;
}

} // namespace neuwerk::records
