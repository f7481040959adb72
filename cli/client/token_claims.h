// Reads the claims of a token without verifying it. The appliance verifies it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cli {

struct TokenClaims {
	std::string sub;          // the subject; an id for service accounts
	std::int64_t end_s = 0;   // Unix time; 0: never
	bool is_of_admin = false; // else it may only read
	bool is_of_service_account = false;
};

// nullopt: not a JSON Web Token.
[[nodiscard]] std::optional<TokenClaims> read_claims(std::string_view token);

} // namespace neuwerk::cli
