// Moves the secrets in a version's content from one sealing key to another.
#pragma once

#include "base/crypto/crypto.h"
#include "cluster/leaderless/version.h"

namespace neuwerk::leaderless {

// A secret that `from` does not open stays as it is.
void reseal(Content &content, const crypto::SealingKey &from, const crypto::SealingKey &to);

} // namespace neuwerk::leaderless
