// Reads Kubernetes integrations and SSO providers from the store.
#pragma once

#include "store/records/integration_record.h"
#include "store/records/sso_record.h"
#include "store/state/state.h"

namespace neuwerk::api {

using records::Integration, records::SsoProvider;

// Sorted by creation time, then by id.
[[nodiscard]] Result<std::vector<Integration>> integrations(const state::Store &store);

struct FoundIntegration {
	Integration integration;
	std::uint64_t revision; // of the item
};
// Fails with not_found "integration not found".
[[nodiscard]] Result<FoundIntegration> find_integration(const state::Store &store, std::string_view name);

// Sorted by display order, then by name without regard to case, then by id.
[[nodiscard]] Result<std::vector<SsoProvider>> sso_providers(const state::Store &store);
// Fails with not_found "sso provider not found".
[[nodiscard]] Result<SsoProvider> find_sso_provider(const state::Store &store, std::string_view id);

} // namespace neuwerk::api
