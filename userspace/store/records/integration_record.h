// Defines the records of a Kubernetes integration.
//
//   integrations/item/<id>           the record; the token is sealed
//   integrations/name/<sha256 hex>   of the folded name: <id>; two clients cannot create the same name
#pragma once

#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::records {

struct Integration {
	std::string id; // UUID
	std::string created_at;
	std::int64_t created_ms; // Unix time; RFC 3339 with trimmed zeros does not sort as text
	std::string name;
	std::string api_server_url, ca_cert_pem; // verbatim, as the client sent them
	std::string token_envelope;              // crypto::seal
	std::int64_t token_expires_s = 0;        // Unix time; 0: unknown
};

// Concurrent creations may exceed it by one each.
inline constexpr std::size_t integration_limit_count = 1024;
inline constexpr std::size_t integration_name_limit_bytes = 1024;

// Returns the claim `exp` of a JSON Web Token, or 0. It does not verify the token.
[[nodiscard]] std::int64_t expiry_of_token(std::string_view token);

// Names are compared without regard to surrounding blanks and letter case.
[[nodiscard]] std::string integration_name_key(std::string_view name);
[[nodiscard]] std::string integration_key(std::string_view id);

// Fails with corrupt, naming `key`.
[[nodiscard]] Result<Integration> integration_of(std::string_view key, std::string_view record);
[[nodiscard]] std::string record_of(const Integration &integration);
// Returns the JSON for API responses, which never contains the token.
[[nodiscard]] std::string view_of(const Integration &integration);

} // namespace neuwerk::records
