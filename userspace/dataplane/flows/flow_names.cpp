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
	const std::lock_guard lock(mutex_);
	flows_.emplace(index, stored);
}

void FlowNames::forget(std::uint32_t index)
{
	const std::lock_guard lock(mutex_);
	if (const auto flow = flows_.extract(index); flow && --flow.mapped()->second == 0)
		names_.erase(flow.mapped());
}

void FlowNames::move(std::uint32_t from, std::uint32_t to)
{
	const std::lock_guard lock(mutex_);
	auto flow = flows_.extract(from);
	if (!flow)
		return;
	flow.key() = to;
	flows_.insert(std::move(flow));
	if (cursor_ && from >= *cursor_)
		cursor_ = std::min(*cursor_, to);
}

std::string FlowNames::name_of(std::uint32_t index) const
{
	const std::lock_guard lock(mutex_);
	const auto flow = flows_.find(index);
	return flow == flows_.end() ? std::string() : flow->second->first;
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
