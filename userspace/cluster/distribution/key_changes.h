// Signs and follows the rotations of the key that signs bundles. Each key signs its successor.
#pragma once

#include "base/crypto/crypto.h"

#include "neuwerk/v1/distribution.pb.h"

#include <string>

namespace neuwerk::distribution {

// All are kept, because a node's configuration may still name the first key.
inline constexpr int key_change_limit_count = 256;

// Fails with resource_exhausted at the limit.
[[nodiscard]] Result<> add_key_change(v1::KeyChanges &all, const crypto::SigningKey &from,
				      const std::string &next_key);
// Returns the changes that lead on from `key`, and whose signatures are valid.
[[nodiscard]] v1::KeyChanges valid_key_changes(std::string key, const v1::KeyChanges &all);
// Returns the last key to which valid signatures lead from `key`. Without any, that is `key`.
[[nodiscard]] std::string follow_key_changes(const std::string &key, const v1::KeyChanges &all);

} // namespace neuwerk::distribution
