// Refuses a write whose author has not seen the current state of the object.
//
// The entity tag of an account, a feed, an SSO provider, a setting or the interception CA is a digest of its
// records. A read returns the tag, and a write that sends it as If-Match needs those records to be unchanged.
#pragma once

#include "api/handling/services.h"

namespace neuwerk::api {

// Call it before remember_answers(), so that a repeated write gets its first answer. `store` outlives the
// routes.
void refuse_stale_writes(Routes &routes, state::Store &store);

// Returns whether this route honours If-Match.
[[nodiscard]] bool checks_entity_tag(const Route &route);

// For a route that writes without a session. Call it while no other writer can change the object. Fails with
// conflict if the request has If-Match with another tag.
[[nodiscard]] Result<> check_entity_tag(state::Store &store, const Call &call);

} // namespace neuwerk::api
