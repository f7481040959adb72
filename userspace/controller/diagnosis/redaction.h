// Removes secrets from the content of a support archive.
//
// A record's value is hidden unless store/records/records.h allows showing it. Even then, members whose name
// indicates a secret are replaced.
#pragma once

#include "store/state/state.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

inline constexpr std::string_view redacted = "<redacted>";

// Returns whether a file of this name must be left out entirely, such as a key, a token or a database.
[[nodiscard]] bool is_secret_file(std::string_view name);

// Text without PEM private keys, JSON Web Tokens, bearer tokens and values of keys such as "password:".
[[nodiscard]] std::string scrubbed(std::string_view text);

// Records as a JSON array of {key, revision, changed_index, value_bytes, value}.
[[nodiscard]] std::string redacted_listing(const std::vector<state::Record> &records);

} // namespace neuwerk::daemon
