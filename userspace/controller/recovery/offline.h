// Changes a node's bootstrap tokens and identity files without a running neuwerkd.
#pragma once

#include "base/files.h"
#include "cluster/pki/pki.h"
#include "controller/config/config.h"

#include <cstdint>
#include <string>

namespace neuwerk::daemon {

// Returns the path of the bootstrap token file, also for a node that is not a member yet.
[[nodiscard]] std::string token_path_of(const Config &config);

// Adds a random token of 32 bytes under `kid`. The file has mode 0600 and is replaced atomically. If it has
// other tokens, the new one is valid from `now_ms` (Unix time), which makes it the current one. Fails with
// conflict if the kid exists, and with the error of load_bootstrap_tokens() for an invalid file.
// With `data_plane_path`, the token admits only data planes and relays, and that new file gets it alone.
[[nodiscard]] Result<> add_bootstrap_token(Files &files, const std::string &path, const std::string &kid,
					   std::int64_t now_ms, const std::string &data_plane_path = {});
// Fails with not_found if the file lacks `kid`, and with conflict if that is its only token.
[[nodiscard]] Result<> remove_bootstrap_token(Files &files, const std::string &path, const std::string &kid);

// Returns the path of the file that marks a running or interrupted restore.
[[nodiscard]] std::string restoring_path_of(const Config &config);

// Returns the path of the file that marks a migration from the earlier Rust implementation.
[[nodiscard]] std::string marker_path_of(const Config &config);

// Returns the paths of all files that make up the node's identity.
[[nodiscard]] cluster::IdentityPaths identity_paths_of(const Config &config);

// Runs cluster::reset_identity() for the whole appliance. That includes the HTTPS certificate and key, unless
// an operator installed them.
[[nodiscard]] Result<std::string> forget_identity(Files &files, const Config &config);

} // namespace neuwerk::daemon
