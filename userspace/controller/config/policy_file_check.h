// Validates the document that `policy.file` names, for `config check`.
#pragma once

#include "base/files.h"
#include "base/result.h"
#include "controller/config/config.h"

#include <string>
#include <vector>

namespace neuwerk::daemon {

// Returns warnings, or an error that names the file, the key and the line.
//
// 1. A data plane never reads the file, so it is not checked there.
// 2. An invalid document is an error, because the first start and every reload reject it.
// 3. A missing file is a warning, because neuwerkd starts without it. So is a lack of permission.
// 4. Any other read error fails the check if the next start needs the file. That is the case on a node that
//    has no stored policy and joins no cluster. Elsewhere it is a warning.
//
// The policy is not compiled and its tests are not run, because both depend on the addresses of the ports.
[[nodiscard]] Result<std::vector<std::string>> check_policy_file(Files &files, const Config &config);

} // namespace neuwerk::daemon
