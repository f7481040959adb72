// Validates the settings before a fabric starts.
#pragma once

#include "cluster/fabric/types.h"

#include "base/result.h"

namespace neuwerk::fabric {

[[nodiscard]] Result<> check_settings(const Settings &settings);

} // namespace neuwerk::fabric
