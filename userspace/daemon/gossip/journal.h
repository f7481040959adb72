// events.db: the events of the last day as they were signed, and the restrictions that follow from all.
#pragma once

#include "daemon/gossip/restrictions.h"
#include "storage/storage.h"

namespace neuwerk::daemon {

// For one thread at a time. The file is made by the first write; a damaged one is set aside.
class Journal {
public:
	struct Batch {
		std::vector<std::pair<std::string, fabric::Event>> events; // with the name of their fabric
		std::map<std::pair<std::string, std::string>, Restriction> restrictions;

		[[nodiscard]] bool is_empty() const
		{
			return events.empty() && restrictions.empty();
		}
	};
	static constexpr int format = 1;
	static constexpr std::int64_t event_limit_count = 10'000; // of a fabric, guarded and others each

	explicit Journal(const std::string &directory) : options_{.path = directory + "/events.db"} {}

	[[nodiscard]] bool exists() const;
	// Survives a power loss when it returns. Drops what is too old at `now_ms`.
	[[nodiscard]] Result<> write(const Batch &batch, std::int64_t now_ms);
	[[nodiscard]] Result<std::vector<Restriction>> restrictions(std::int64_t now_ms);
	[[nodiscard]] Result<std::vector<std::string>> records(const std::string &fabric,
							       std::int64_t now_ms); // the oldest first

private:
	[[nodiscard]] Result<> open();
	// Runs `task` with the database open; once more on a new one if that is damaged.
	[[nodiscard]] Result<> with_database(std::int64_t now_ms,
					     const std::function<Result<>(storage::Database &)> &task);

	storage::Options options_;
	std::optional<storage::Database> database_;
};

} // namespace neuwerk::daemon
