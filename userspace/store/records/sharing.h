// Says how each kind of record is replicated in a leaderless cluster.
#pragma once

#include "store/records/records.h"

namespace neuwerk::records {

enum class Sharing {
	local,    // It describes this node, a Raft cluster or a fleet.
	policy,   // It is derived from whole revisions.
	expiring, // Only neuwerkd deletes it, and only when it has no effect any more.
	lasting,  // A deletion is remembered for ever.
};

// A kind that is not named here is lasting, also one of a newer release.
[[nodiscard]] constexpr Sharing sharing_of(std::string_view record_key)
{
	for (const std::string_view prefix : std::initializer_list<std::string_view>{
		     "cluster/", "ca/", "fleet/", key::distribution, key::migration, key::leaderless_joined,
		     key::leaderless_versions, key::leaderless_contents})
		if (record_key.starts_with(prefix))
			return Sharing::local;
	for (const std::string_view prefix : {key::token_uses, key::revocations, key::answers, key::sessions})
		if (record_key.starts_with(prefix))
			return Sharing::expiring;
	return record_key.starts_with(key::policy) ? Sharing::policy : Sharing::lasting;
}

} // namespace neuwerk::records
