// Keeps the SYNs of clients from the transparent listeners until the engine releases them.
#pragma once

#include "proxy/engine.h"

namespace neuwerk::proxy {

// It needs root. The result works without privileges.
[[nodiscard]] Result<std::shared_ptr<SynSource>> hold_syns(std::span<const Fd> listeners);

} // namespace neuwerk::proxy
