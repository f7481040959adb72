// What is done to the files of a node without its neuwerkd: bootstrap tokens and its identity.
#pragma once

#include "base/files.h"
#include "cluster/pki/pki.h"
#include "controller/config/config.h"

#include <cstdint>
#include <string>

namespace neuwerk::daemon {

// Where the file of bootstrap tokens lies, also of a node that is to become a member.
[[nodiscard]] std::string token_path_of(const Config &config);

// A random token of 32 bytes under `kid`, in a file of mode 0600 that is whole or what it was. Beside others
// it is valid from now on, so that it is the current one. `now_ms`: Unix time. Fails with conflict where the
// file has that kid, with what load_bootstrap_tokens says of a file that is there.
[[nodiscard]] Result<> add_bootstrap_token(Files &files, const std::string &path, const std::string &kid,
					   std::int64_t now_ms);
// Fails with not_found if the file lacks `kid`, and with conflict if that is its only token.
[[nodiscard]] Result<> remove_bootstrap_token(Files &files, const std::string &path, const std::string &kid);

// What says that a restoration is under way, or was cut off.
[[nodiscard]] std::string restoring_path_of(const Config &config);

// What says that this node has taken over an earlier implementation's data.
[[nodiscard]] std::string marker_path_of(const Config &config);

// Every file that makes this machine the node it is.
[[nodiscard]] cluster::IdentityPaths identity_paths_of(const Config &config);

// cluster::reset_identity() for the whole appliance: its HTTPS certificate and key go, too, unless an
// operator installed them.
[[nodiscard]] Result<std::string> forget_identity(Files &files, const Config &config);

} // namespace neuwerk::daemon
