// Keeps a relay from replaying older lists.
#include "cluster/distribution/list_receiver.h"

namespace neuwerk::distribution {

void ListReceiver::describe(v1::Connect &connect)
{
	for (std::uint32_t kind = 0; store_.read && kind < sets::list_kinds.size(); kind++)
		connect.add_list_digests(report(kind, false).digest());
}

Result<SignedLists> ListReceiver::take(const v1::ListsUpdate &update, std::string_view public_key,
				       bool is_from_control_plane)
{
	if (!store_.read || update.kind() >= sets::list_kinds.size())
		return fail(ErrorKind::conflict, "this node does not know the kind of these lists");
	const sets::Lists current = store_.read(static_cast<sets::ListKind>(update.kind()));
	auto next = NW_TRY(apply_update(update, current, public_key));
	std::int64_t &created_ms = created_ms_.at(update.kind());
	if (next.created_ms < created_ms && !is_from_control_plane && next.digest != sets::digest_of(current))
		return fail(ErrorKind::conflict, "the relay has older lists than this node");
	created_ms = is_from_control_plane ? next.created_ms : std::max(created_ms, next.created_ms);
	store_.replace(next);
	return next;
}

v1::ListsReport ListReceiver::report(std::uint32_t kind, bool is_refusal)
{
	const sets::Lists current = store_.read && kind < sets::list_kinds.size()
					    ? store_.read(static_cast<sets::ListKind>(kind))
					    : sets::Lists();
	if (kind == static_cast<std::uint32_t>(sets::ListKind::scope))
		has_reported_scopes_ = !current.empty();
	v1::ListsReport report;
	report.set_kind(kind);
	report.set_digest(sets::digest_of(current));
	report.set_is_refusal(is_refusal);
	return report;
}

std::optional<v1::ListsReport> ListReceiver::own_change()
{
	if (!has_reported_scopes_ || !store_.read(sets::ListKind::scope).empty())
		return std::nullopt;
	return report(static_cast<std::uint32_t>(sets::ListKind::scope), false);
}

} // namespace neuwerk::distribution
