// Waits for the readers of a BPF map.
#pragma once

#include "base/result.h"

namespace neuwerk::dataplane {

// Returns when every XDP run that began before the call has ended, that is after an RCU grace period.
[[nodiscard]] Result<> wait_for_readers();

} // namespace neuwerk::dataplane
