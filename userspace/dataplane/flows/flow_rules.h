// Remembers which rule allowed each inspected flow, because its addresses and ports do not determine it.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <unordered_map>

namespace neuwerk::dataplane {

struct FlowRule {
	std::uint32_t generation, rule;
	std::uint16_t group;
};

// A flow is the index of its outbound entry. Safe from every thread.
class FlowRules {
public:
	static constexpr std::size_t flow_limit_count = 1 << 20; // Further flows are listed under no rule.

	void remember(std::uint32_t index, FlowRule rule)
	{
		const std::scoped_lock lock(mutex_);
		if (rules_.size() < flow_limit_count || rules_.contains(index))
			rules_[index] = rule;
	}
	void forget(std::uint32_t index)
	{
		const std::scoped_lock lock(mutex_);
		rules_.erase(index);
	}
	void move(std::uint32_t from, std::uint32_t to)
	{
		const std::scoped_lock lock(mutex_);
		if (const auto node = rules_.extract(from))
			rules_[to] = node.mapped();
	}
	[[nodiscard]] std::optional<FlowRule> of(std::uint32_t index) const
	{
		const std::scoped_lock lock(mutex_);
		const auto found = rules_.find(index);
		return found == rules_.end() ? std::nullopt : std::optional(found->second);
	}

private:
	mutable std::mutex mutex_;
	std::unordered_map<std::uint32_t, FlowRule> rules_;
};

} // namespace neuwerk::dataplane
