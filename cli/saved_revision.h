// Writes and reads the output of `policy get --revision N -o json`.
//
// One release printed the policy, and another a record with the policy under `document`. The output has the
// keys of both, so it contains the policy twice. `document_digest` shows which copy a script has edited.
#pragma once

#include "client/client.h"

#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cli {

// `record` is the response of GET /api/v1/policy/history/N.
[[nodiscard]] Json saved_revision_of(const Json &record);

// Returns the policy as JSON, or nullopt if `file` is no saved revision. An edited copy takes precedence.
// Fails if the copies differ and neither matches the digest.
[[nodiscard]] Result<std::optional<std::string>> policy_in_saved_revision(std::string_view file);

} // namespace neuwerk::cli
