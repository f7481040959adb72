// Waits for the readers of a BPF map.
#pragma once

#include "dataplane/maps/maps.h"

namespace neuwerk::dataplane {

// Returns when every XDP run that began before the call has ended, that is after an RCU grace period.
[[nodiscard]] Result<> wait_for_readers(const PinnedMaps &maps);

// Opens the kernel setting that expedites grace periods. It needs root, or the helper.
[[nodiscard]] Fd open_rcu_switch();

} // namespace neuwerk::dataplane
