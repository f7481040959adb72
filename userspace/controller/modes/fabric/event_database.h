// Stores the signed events of the last day, all current restrictions and the deletions of cache entries in
// events.db.
#pragma once

#include "controller/modes/fabric/restrictions.h"
#include "base/storage/storage.h"

namespace neuwerk::daemon {

// Use it from one thread at a time. The first write creates the file. A corrupt file is renamed.
class EventDatabase {
public:
	struct SignedEvent {
		std::string record;
		std::int64_t kept_until_ms;
	};
	struct Batch {
		std::vector<std::pair<std::string, fabric::Event>> events; // with the name of their fabric
		std::map<std::pair<std::string, std::string>, Restriction> restrictions;
		std::map<std::pair<std::string, std::string>, SignedEvent> signed_events; // by fabric and key
		std::map<std::pair<std::string, std::string>, fabric::Tombstone> tombstones; // by map and key

		[[nodiscard]] bool is_empty() const
		{
			return events.empty() && restrictions.empty() && signed_events.empty() &&
			       tombstones.empty();
		}
	};
	static constexpr int format = 1;
	static constexpr std::int64_t event_limit_count = 10'000;      // of a fabric, guarded and others each
	static constexpr std::int64_t tombstone_limit_count = 100'000; // the newest, of all caches

	explicit EventDatabase(const std::string &directory) : options_{.path = directory + "/events.db"} {}

	[[nodiscard]] bool exists() const;
	// The batch is durable when it returns. It also deletes the rows that have expired at `now_ms`.
	[[nodiscard]] Result<> write(const Batch &batch, std::int64_t now_ms);
	[[nodiscard]] Result<std::vector<Restriction>> restrictions(std::int64_t now_ms);
	[[nodiscard]] Result<std::vector<std::string>> records(const std::string &fabric,
							       std::int64_t now_ms); // the oldest first
	// Returns the fabric and the signed event of each current restriction.
	[[nodiscard]] Result<std::vector<std::pair<std::string, std::string>>>
	signed_events(std::int64_t now_ms);
	[[nodiscard]] Result<std::vector<fabric::Tombstone>> tombstones(std::int64_t now_ms);

private:
	[[nodiscard]] Result<> open();
	// Runs `task` with the database open. If the database is corrupt, it retries with a new one.
	[[nodiscard]] Result<> with_database(std::int64_t now_ms,
					     const std::function<Result<>(storage::Database &)> &task);

	storage::Options options_;
	std::optional<storage::Database> database_;
};

} // namespace neuwerk::daemon
