// Limits how many API workers wait for other hosts on behalf of callers who have not logged in.
#pragma once

#include <memory>
#include <mutex>
#include <set>
#include <string>

namespace neuwerk::daemon {

// One target gets at most half of the permits, so that a slow one does not block the others.
class ConcurrencyLimit {
public:
	explicit ConcurrencyLimit(std::size_t limit_count) : limit_count_(limit_count) {}

	// Returns a permit that lasts until it is destroyed, or nullptr at the limit.
	[[nodiscard]] std::shared_ptr<void> acquire(const std::string &target)
	{
		const std::lock_guard lock(mutex_);
		if (targets_.size() >= limit_count_ || targets_.count(target) >= limit_count_ / 2)
			return nullptr;
		const auto release = [entry = targets_.insert(target)](ConcurrencyLimit *limit) {
			const std::lock_guard releasing(limit->mutex_);
			limit->targets_.erase(entry);
		};
		return {this, release};
	}

private:
	const std::size_t limit_count_;
	std::mutex mutex_;
	std::multiset<std::string> targets_;
};

} // namespace neuwerk::daemon
