// Replaces the ids of service accounts and single sign-on users by their names.
#pragma once

#include "session/session.h"

namespace neuwerk::cli {

// Returns the items with names in their member "author". An id stays if its name cannot be read.
[[nodiscard]] Json with_author_names(const Session &session, const Json &items);

} // namespace neuwerk::cli
