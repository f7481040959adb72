// Reads the level from the store, or from the member records of a leaderless cluster.
#include "store/state/feature_level.h"

#include "base/json_fields.h"
#include "store/records/records.h"

#include <algorithm>

namespace neuwerk::state {

// Each leaderless member records its own feature level, which also counts while it is down. The releases
// that recorded none have at least the level of `hosts`.
bool all_members_know(const Store &store, std::uint32_t level)
{
	if (!store.is_intercepted())
		return store.permits(level);
	const auto members = store.list(records::key::leaderless_members);
	return members && std::ranges::all_of(*members, [&](const Record &member) {
		       const auto fields =
			       json_fields::object_of(member.value).value_or(boost::json::object());
		       return json_fields::integer_member(fields, "feature_level")
				      .value_or(policy_hosts_version) >= level;
	       });
}

} // namespace neuwerk::state
