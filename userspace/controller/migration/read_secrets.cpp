// Integrations and SSO providers: records with a secret, which is sealed anew.
#include "controller/migration/plan.h"

#include "store/records/integration_record.h"
#include "store/records/sso_record.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/pki.h"

#include <utility>

namespace neuwerk::migration {

Result<> read_integrations(Reading &reading)
{
	auto files = reading.directory.objects("integrations/integrations");
	if (!files)
		return std::unexpected(files.error());
	for (JsonFile &file : *files) {
		const auto token = reading.directory.secret(
			file, "integrations", "service_account_token_envelope", "service_account_token");
		if (!token)
			return std::unexpected(token.error());
		file.content["token_envelope"] = crypto::seal(reading.sealing, *token);
		auto integration = records::integration_of(file.path, json::serialize(file.content));
		if (!integration)
			return damaged(file.path, integration.error().what);
		const auto created_ms = parse_time_ms(integration->created_at);
		if (!created_ms)
			return damaged(file.path,
				       text("created_at: ", integration->created_at, " is no time"));
		integration->created_ms = *created_ms;
		reading.plan.items.push_back({records::integration_key(integration->id),
					      records::record_of(*integration), file.path});
		reading.plan.items.push_back(
			{records::integration_name_key(integration->name), integration->id, file.path});
	}
	reading.plan.report.integrations_seeded = files->size();
	return {};
}

Result<> read_sso_providers(Reading &reading)
{
	auto files = reading.directory.objects("sso/providers");
	if (!files)
		return std::unexpected(files.error());
	for (JsonFile &file : *files) {
		const auto secret =
			reading.directory.secret(file, "sso", "client_secret_envelope", "client_secret");
		if (!secret)
			return std::unexpected(secret.error());
		file.content["client_secret_envelope"] = crypto::seal(reading.sealing, *secret);
		const auto provider = records::sso_provider_of(file.path, json::serialize(file.content));
		if (!provider)
			return damaged(file.path, provider.error().what);
		reading.plan.items.push_back(
			{records::sso_provider_key(provider->id), records::record_of(*provider), file.path});
	}
	reading.plan.report.sso_providers_seeded = files->size();
	return {};
}

} // namespace neuwerk::migration
