// Provides the SQL helpers of this module.
#pragma once

#include "base/storage/storage.h"

namespace neuwerk::history {

// Each row can dirty three pages, and the WAL must stay within its room.
inline constexpr std::int64_t transaction_row_count = 256;

// Calls `visit` until it returns false.
[[nodiscard]] Result<> for_each_row(Result<storage::Statement> statement, const auto &visit)
{
	Result<bool> row = statement.and_then(&storage::Statement::step);
	while (row && *row && visit(*statement))
		row = statement->step();
	return row.transform([](bool) {});
}

[[nodiscard]] Result<> in_transaction(storage::Database &database, const auto &change)
{
	Result<> done = database.begin().and_then(change).and_then([&] { return database.commit(); });
	if (!done)
		database.rollback();
	return done;
}

} // namespace neuwerk::history
