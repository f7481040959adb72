// Takes the privileges from the proxy once it has its maps and sockets.
#pragma once

#include "base/result.h"

namespace neuwerk::proxy {

// Sets no_new_privs and raises the limit on open files. Call it before any thread exists.
[[nodiscard]] Result<> prepare_confinement();

// Changes every thread to the user neuwerk-proxy, or to nobody without that user. No capability remains,
// and no core dump can hold the CA key.
[[nodiscard]] Result<> leave_root();

} // namespace neuwerk::proxy
