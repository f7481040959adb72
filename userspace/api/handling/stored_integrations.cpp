// Lists and finds the records of integrations and SSO providers.
#include "api/handling/stored_integrations.h"

#include "base/spelling.h"
#include "store/records/records.h"

#include <algorithm>
#include <tuple>

namespace neuwerk::api {

Result<std::vector<Integration>> integrations(const state::Store &store)
{
	const auto records = NW_TRY(store.list(records::key::integrations));
	std::vector<Integration> all;
	for (const state::Record &record : records) {
		auto integration = NW_TRY(records::integration_of(record.key, record.value));
		all.push_back(std::move(integration));
	}
	std::ranges::sort(all, {}, [](const Integration &one) { return std::tie(one.created_ms, one.id); });
	return all;
}

Result<FoundIntegration> find_integration(const state::Store &store, std::string_view name)
{
	const auto id = NW_TRY(store.get(records::integration_name_key(name)));
	if (!id)
		return fail(ErrorKind::not_found, "integration not found");
	const auto record = NW_TRY(store.get(records::integration_key(id->value)));
	if (!record) // deleted between the two reads
		return fail(ErrorKind::not_found, "integration not found");
	auto integration = NW_TRY(records::integration_of(record->key, record->value));
	return FoundIntegration{std::move(integration), record->revision};
}

Result<std::vector<SsoProvider>> sso_providers(const state::Store &store)
{
	const auto records = NW_TRY(store.list(records::key::sso_providers));
	std::vector<SsoProvider> all;
	for (const state::Record &record : records) {
		auto provider = NW_TRY(records::sso_provider_of(record.key, record.value));
		all.push_back(std::move(provider));
	}
	std::ranges::sort(all, {}, [](const SsoProvider &one) {
		return std::tuple(one.display_order, lower(one.name), one.id);
	});
	return all;
}

Result<SsoProvider> find_sso_provider(const state::Store &store, std::string_view id)
{
	const auto record = NW_TRY(store.get(records::sso_provider_key(id)));
	if (!record)
		return fail(ErrorKind::not_found, "sso provider not found");
	return records::sso_provider_of(record->key, record->value);
}

} // namespace neuwerk::api
