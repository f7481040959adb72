// Describes how an allowed connection is decrypted, restricted and given secrets.
#pragma once

#include "policy/dns/connection.h"
#include "policy/dns/difference.h"

namespace neuwerk::access_review {

// Connections with the same text are treated alike. It is empty for one that passes as it is.
[[nodiscard]] std::string inspection_words(const names::PolicyView &view, const names::Attempt &attempt,
					   const names::Prediction &prediction);

} // namespace neuwerk::access_review
