// Converts between the store's records and the trust list that data planes receive.
#pragma once

#include "cluster/distribution/distribution.h"
#include "store/identity/identity.h"

namespace neuwerk::daemon {

// Fills in the token keys, the tokens and the revocations.
[[nodiscard]] Result<v1::TrustList> read_trust_list(const state::Store &store);
// Revokes the nodes of `earlier` again, unless an operator has readmitted them since. Returns their ids.
[[nodiscard]] Result<std::vector<std::string>> restore_revocations(state::Store &store,
								   const v1::TrustList &earlier);

// Runs on a data plane. Fails with not_found if the control plane did not issue the token, and otherwise with
// unauthenticated. The subject has no role.
[[nodiscard]] Result<identity::Subject>
check_control_plane_token(const v1::TrustList &list, std::string_view token, std::int64_t now_ms);

} // namespace neuwerk::daemon
