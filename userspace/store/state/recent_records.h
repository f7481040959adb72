// Keeps recently written records in memory, so that reading one needs no transaction of state.db.
//
// Only the writer fills the cache. It removes a key before its transaction commits and adds the new record
// afterwards. A hit is therefore never older or newer than what state.db returns.
#pragma once

#include "store/state/state.h"

#include <mutex>
#include <unordered_map>

namespace neuwerk::state {

class RecentRecords {
public:
	static constexpr std::size_t limit_count = 1024; // a full cache starts again empty
	static constexpr std::size_t record_limit_bytes = 2048;

	// Safe from every thread. nullopt: read state.db.
	[[nodiscard]] std::optional<Record> find(std::string_view key) const;

	// The writer calls these before it commits. `record` has no value yet: only a small one is copied.
	void stage(Record record, std::string_view value);
	void remove(std::string_view key);
	void clear();
	// The writer has committed.
	void publish();

private:
	struct KeyHash : std::hash<std::string_view> {
		using is_transparent = void;
	};
	using ByKey = std::unordered_map<std::string, Record, KeyHash, std::equal_to<>>;

	ByKey staged_; // the writer's
	mutable std::mutex mutex_;
	ByKey committed_;
};

} // namespace neuwerk::state
