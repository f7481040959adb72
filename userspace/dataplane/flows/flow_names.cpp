// Stores each server name once, and scans the flows in the order of their indexes.
#include "dataplane/flows/flow_names.h"

#include <algorithm>

namespace neuwerk::dataplane {

void FlowNames::remember(std::uint32_t index, const std::string &name)
{
	forget(index);
	if (names_.size() >= name_limit_count && !names_.contains(name))
		return;
	const auto stored = names_.try_emplace(name).first;
	stored->second++;
	flows_.emplace(index, stored);
}

void FlowNames::forget(std::uint32_t index)
{
	if (const auto flow = flows_.extract(index); flow && --flow.mapped()->second == 0)
		names_.erase(flow.mapped());
}

void FlowNames::move(std::uint32_t from, std::uint32_t to)
{
	auto flow = flows_.extract(from);
	if (!flow)
		return;
	flow.key() = to;
	flows_.insert(std::move(flow));
	if (cursor_ && from >= *cursor_)
		cursor_ = std::min(*cursor_, to);
}

std::optional<FlowNames::Flow> FlowNames::next_to_check(std::uint32_t generation)
{
	auto flow = cursor_ ? flows_.lower_bound(*cursor_) : flows_.end();
	if (flow == flows_.end() && generation != generation_) {
		generation_ = generation;
		flow = flows_.begin();
	}
	if (flow == flows_.end()) {
		cursor_.reset();
		return std::nullopt;
	}
	cursor_ = flow->first + 1;
	return Flow{flow->first, flow->second->first};
}

} // namespace neuwerk::dataplane
