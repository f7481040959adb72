// Finds the token in the header fields of a request (spec/http-api §3.1).
#pragma once

#include "identity/identity.h"

namespace neuwerk::identity {

// An error of load_keyset(): the key set is missing or does not parse.
[[nodiscard]] bool is_about_keyset(const Error &error);

} // namespace neuwerk::identity
