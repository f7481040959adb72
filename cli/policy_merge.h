// Declares the handler of `neuwerkctl policy merge`.
#pragma once

#include "nouns.h"

namespace neuwerk::cli {

[[nodiscard]] Result<> merge_policy(const Session &session);

} // namespace neuwerk::cli
