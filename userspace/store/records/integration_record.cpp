// Encodes and decodes the records of integrations.
#include "store/records/integration_record.h"

#include "base/crypto/crypto.h"
#include "base/json_body/json_body.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/records/damaged.h"
#include "store/records/records.h"

#include <boost/json.hpp>

#include <algorithm>

namespace neuwerk::records {

namespace json = boost::json;

namespace {

json::object common_part(const Integration &integration)
{
	return {{"id", integration.id},
		{"created_at", integration.created_at},
		{"name", integration.name},
		{"kind", "kubernetes"},
		{"api_server_url", integration.api_server_url},
		{"ca_cert_pem", integration.ca_cert_pem}};
}

} // namespace

std::int64_t expiry_of_token(std::string_view token)
{
	constexpr std::int64_t year_10000_s = 253'402'300'800;
	token.remove_prefix(std::min(token.find('.'), token.size()));
	const auto claims =
		token.empty() ? ""
			      : crypto::from_base64url(token.substr(1, token.find('.', 1) - 1)).value_or("");
	std::int64_t expires_s = 0;
	json_body::Fields(claims).optional("exp", expires_s);
	return expires_s > 0 && expires_s < year_10000_s ? expires_s : 0;
}

std::string integration_name_key(std::string_view name)
{
	return text(key::integration_names, crypto::to_hex(crypto::sha256(lower(trimmed(name)))));
}

std::string integration_key(std::string_view id)
{
	return text(key::integrations, id);
}

Result<Integration> integration_of(std::string_view key, std::string_view record)
{
	Integration integration{};
	json_body::Fields fields(record);
	fields.required("id", integration.id);
	fields.required("created_at", integration.created_at);
	fields.optional("created_ms", integration.created_ms);
	fields.required("name", integration.name);
	fields.required("api_server_url", integration.api_server_url);
	fields.required("ca_cert_pem", integration.ca_cert_pem);
	fields.required("token_envelope", integration.token_envelope);
	fields.optional("token_expires_s", integration.token_expires_s);
	if (const auto read = fields.result(); !read)
		return std::unexpected(damaged(key, read.error().what));
	return integration;
}

std::string record_of(const Integration &integration)
{
	json::object record = common_part(integration);
	record["created_ms"] = integration.created_ms;
	record["token_envelope"] = integration.token_envelope;
	record["token_expires_s"] = integration.token_expires_s;
	return json::serialize(record);
}

std::string view_of(const Integration &integration)
{
	json::object view = common_part(integration);
	view["auth_type"] = "service_account_token";
	view["token_configured"] = !integration.token_envelope.empty();
	if (integration.token_expires_s != 0)
		view["token_expires_at"] = format_time_s(integration.token_expires_s);
	return json::serialize(view);
}

} // namespace neuwerk::records
