// Verifies a JSON Web Signature (RFC 7515) against a provider's public keys.
#pragma once

#include "base/result.h"

#include <string_view>

namespace neuwerk::sso {

// Returns the payload of a compact JWS that a key of the JWK set has signed.
[[nodiscard]] Result<std::string> verified_payload(std::string_view token, std::string_view key_set);

} // namespace neuwerk::sso
