// Reads the level from the store, or from the member records of a leaderless cluster.
#include "store/state/feature_level.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "store/records/records.h"

#include <algorithm>

namespace neuwerk::state {

namespace {

bool all_records_have(const Store &store, std::string_view prefix, std::uint32_t level)
{
	const auto nodes = store.list(prefix);
	return nodes && std::ranges::all_of(*nodes, [&](const Record &node) {
		       const auto fields = json_fields::object_of(node.value).value_or(boost::json::object());
		       return json_fields::integer_member(fields, "feature_level").value_or(0) >= level;
	       });
}

} // namespace

// Each leaderless member records its own feature level, which also counts while it is down.
bool all_members_know(const Store &store, std::uint32_t level)
{
	return store.is_intercepted() ? all_records_have(store, records::key::leaderless_members, level)
				      : store.permits(level);
}

bool all_data_planes_know(const Store &store, std::uint32_t level)
{
	return all_records_have(store, records::key::known_nodes, level);
}

Result<> require_level(const Store &store, std::uint32_t level, std::string_view action)
{
	if (all_members_know(store, level))
		return {};
	return fail(ErrorKind::conflict,
		    text(action, " needs feature level ", level, ": upgrade the remaining members first"));
}

} // namespace neuwerk::state
