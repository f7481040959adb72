// Writes the records of sessions and user names in the background, because a login must work without a
// leader.
#pragma once

#include "store/state/state.h"

#include <map>
#include <mutex>

namespace neuwerk::daemon {

// Safe from every thread.
class LoginRecords : public std::enable_shared_from_this<LoginRecords> {
public:
	static constexpr std::size_t limit_count = 4096; // of each kind; the oldest makes room
	static constexpr std::size_t pending_limit_count = 1024;

	void put(const std::string &key, std::string value); // An empty value erases the record.
	// Both include what is not written yet.
	[[nodiscard]] std::string get(const state::Store &store, const std::string &key) const;
	[[nodiscard]] Result<std::map<std::string, std::string>> list(const state::Store &store,
								      std::string_view prefix) const;
	// Does not wait. The next call repeats a write that has failed.
	void flush(state::Store &store, std::int64_t now_ms);

private:
	mutable std::mutex mutex_;
	std::map<std::string, std::string> pending_;
	bool is_writing_ = false;
};

} // namespace neuwerk::daemon
