// Resolves paths for root where the daemon's user may have planted links.
#pragma once

#include "base/fd.h"

#include <string>

namespace neuwerk::daemon {

// Returns an O_PATH descriptor, or none with errno set. It follows no symbolic link that belongs to
// `untrusted`, and refuses a hard link that this user may have made.
[[nodiscard]] Fd open_trusted(const std::string &path, uid_t untrusted);

// Compares only the text. A path with `..` is below nothing.
[[nodiscard]] bool is_below(const std::string &path, const std::string &directory);

} // namespace neuwerk::daemon
