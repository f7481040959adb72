// Moves the secrets in a version's content from one sealing key to another.
#pragma once

#include "base/crypto/crypto.h"
#include "cluster/leaderless/version.h"

namespace neuwerk::leaderless {

// A secret is a whole record, or a JSON member named `private_key`, `sealed` or `…_envelope`. One that
// `from` does not open stays as it is.
void reseal(Content &content, const crypto::SealingKey &from, const crypto::SealingKey &to);

} // namespace neuwerk::leaderless
