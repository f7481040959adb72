// Takes the privileges from the proxy once it has its maps and sockets.
#pragma once

#include "base/result.h"

#include <optional>

namespace neuwerk::proxy {

// Sets no_new_privs and raises the limit on open files. Call it before any thread exists.
[[nodiscard]] Result<> prepare_confinement();

// Changes every thread to the user neuwerk-proxy, or to nobody without that user. No core dump can hold
// the CA key. No capability remains but `kept`, which only a process with one thread may pass.
[[nodiscard]] Result<> leave_root(std::optional<unsigned> kept = {});

} // namespace neuwerk::proxy
