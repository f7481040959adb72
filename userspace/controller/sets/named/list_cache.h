// Saves the lists in `sets.db`, so that a node enforces them after a reboot before it reaches any source.
#pragma once

#include "policy/sets/lists/lists.h"
#include "base/storage/storage.h"

#include <optional>

namespace neuwerk::sets {

struct CachedLists {
	std::array<Lists, list_kinds.size()> lists; // by ListKind
	std::int64_t saved_s = 0;                   // Unix time

	[[nodiscard]] Lists &of(ListKind kind)
	{
		return lists.at(static_cast<std::size_t>(kind));
	}
	[[nodiscard]] const Lists &of(ListKind kind) const
	{
		return lists.at(static_cast<std::size_t>(kind));
	}
};

// Not thread-safe. The file exists only after a list was saved.
class ListCache {
public:
	static constexpr int cache_format = 1;
	static constexpr std::int64_t time_period_s =
		10; // at which `saved_s` is written while there are scopes

	explicit ListCache(const std::string &directory) : path_(directory + "/sets.db") {}

	// Deletes a file that is damaged or has another format, and then fails.
	[[nodiscard]] Result<CachedLists> load();
	// Writes the parts that have changed, in one transaction.
	[[nodiscard]] Result<> save(const CachedLists &current);

private:
	[[nodiscard]] Result<> open();
	[[nodiscard]] Result<> read();
	[[nodiscard]] Result<> write(const CachedLists &current);

	const std::string path_;
	std::optional<storage::Database> database_;
	CachedLists saved_;
};

} // namespace neuwerk::sets
