// Replaces the root key, and encrypts the stored secrets with the new one.
//
//   1. One transaction stores the new key for each member and bootstrap token, with the keys of the cluster
//   CA.
//   2. Further transactions reseal the other secrets. Until then, the former key opens them.
#pragma once

#include "api/http/routes.h"
#include "cluster/pki/pki.h"
#include "controller/modes/raft/root_keys.h"

namespace neuwerk::daemon {

struct RootKeyRotation {
	std::size_t resealed_count = 0;
	// These bootstrap tokens had a copy of the former key, and get none of the new one.
	std::vector<std::string> dropped_kids;
};

// `tokens` is nullopt on a node that is no Raft member. Call it from one thread at a time.
[[nodiscard]] Result<RootKeyRotation> rotate_root_key(state::Store &store, RootKeys &keys,
						      const std::optional<cluster::BootstrapTokens> &tokens,
						      const std::string &actor);

using RotateRootKey = std::function<Result<RootKeyRotation>(const std::string &actor)>;
[[nodiscard]] api::Route root_key_route(RotateRootKey rotate);

} // namespace neuwerk::daemon
