// Applies the updates of lists on a data plane.
#pragma once

#include "cluster/distribution/list_updates.h"

namespace neuwerk::distribution {

// For one thread.
class ListReceiver {
public:
	explicit ListReceiver(ListStore store) : store_(std::move(store)) {}

	void describe(v1::Connect &connect);
	// Only a control plane may go back to older lists, as it does after a restore. The caller sends a
	// report afterwards, also after an error.
	[[nodiscard]] Result<SignedLists> take(const v1::ListsUpdate &update, std::string_view public_key,
					       bool is_from_control_plane);
	[[nodiscard]] v1::ListsReport report(std::uint32_t kind, bool is_refusal);
	// Returns a report if the node has removed its Kubernetes members since the last one.
	[[nodiscard]] std::optional<v1::ListsReport> own_change();

private:
	const ListStore store_;
	std::array<std::int64_t, sets::list_kinds.size()> created_ms_ = {};
	bool has_reported_scopes_ = false;
};

} // namespace neuwerk::distribution
