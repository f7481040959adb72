// Holds the last error of a repeated operation, and logs each new error once.
#pragma once

#include "base/log.h"

#include <mutex>
#include <string>

namespace neuwerk::daemon {

// Joins the texts that are not empty.
[[nodiscard]] inline std::string joined_faults(std::initializer_list<std::string> faults)
{
	std::string all;
	for (const std::string &fault : faults)
		if (!fault.empty())
			all += (all.empty() ? "" : "; ") + fault;
	return all;
}

// Safe from every thread.
class Fault {
public:
	void set(const std::string &what) // empty: nothing
	{
		const std::scoped_lock lock(mutex_);
		if (what != what_ && !what.empty())
			log::warning("distribution: " + what);
		what_ = what;
	}
	template <typename Value>
	void set(const Result<Value> &outcome)
	{
		set(outcome ? "" : outcome.error().what);
	}
	[[nodiscard]] std::string get() const
	{
		const std::scoped_lock lock(mutex_);
		return what_;
	}

private:
	mutable std::mutex mutex_;
	std::string what_;
};

} // namespace neuwerk::daemon
