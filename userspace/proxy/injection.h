// Replaces the placeholders in the headers and the query of one request with their secrets.
#pragma once

#include "proxy/engine.h"
#include "proxy/protocols/bridge.h"

namespace neuwerk::proxy {

inline constexpr std::size_t placeholder_limit_count = 16; // in one request

struct Injection {
	std::span<const model::InjectionRule *const> rules; // from Selection::injections()
	const Secrets &secrets;
	std::string_view host;
	bool is_verified;                             // The server has shown a valid certificate for `host`.
	std::span<const std::string> parameters = {}; // Settings::secret_parameters
};

struct QueryParameter {
	std::string_view name, value; // parts of the target
};
[[nodiscard]] std::vector<QueryParameter> query_of(std::string_view target);
// Returns USER:PASSWORD if the value of a header has that scheme.
[[nodiscard]] std::optional<std::string> basic_credentials(std::string_view value);

// A refusal has not been reported, and contains no value.
[[nodiscard]] std::expected<std::vector<Replacement>, Refusal>
inject(const Injection &injection, inspection::Headers headers, std::string_view target);

// Returns null if the rules have no secret for the host that is long enough to be searched.
[[nodiscard]] std::unique_ptr<EchoGuard> guard_for(const Injection &injection,
						   std::span<const Replacement> replacements);

} // namespace neuwerk::proxy
