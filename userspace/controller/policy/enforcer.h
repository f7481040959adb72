// Makes the interface of the datapath available in the namespace of neuwerkd.
#pragma once

#include "dataplane/corridor.h"

namespace neuwerk::daemon {

using dataplane::Enforcer;

} // namespace neuwerk::daemon
