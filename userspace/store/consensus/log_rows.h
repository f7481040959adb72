// The rows of raft.db: their checksums, and an entry as it is read back.
#pragma once

#include "base/crc32c.h"
#include "base/text.h"
#include "store/consensus/message.h"
#include "base/storage/storage.h"

#include <initializer_list>

namespace neuwerk::consensus {

inline std::int64_t as_sql(std::uint64_t value)
{
	return static_cast<std::int64_t>(value);
}

inline std::uint64_t column(const storage::Statement &row, int number)
{
	return static_cast<std::uint64_t>(row.integer(number));
}

inline std::int64_t row_crc(Index index, Term term, EntryKind kind, std::string_view data)
{
	return crc32c_of_parts({data}, {index, term, static_cast<std::uint64_t>(kind)});
}

inline std::int64_t meta_crc(std::initializer_list<std::uint64_t> words)
{
	return crc32c_of_parts({}, words);
}

// Of the columns idx, term, type, data, crc. Fails with corrupt; `what` is only the reason.
inline Result<LogEntry> entry_of(const storage::Statement &row)
{
	LogEntry entry{column(row, 1), column(row, 0), static_cast<EntryKind>(row.integer(2)),
		       std::string(row.bytes(3))};
	if (row.integer(4) != row_crc(entry.index, entry.term, entry.kind, entry.data))
		return fail(ErrorKind::corrupt, text("the checksum of entry ", entry.index, " does not fit"));
	if (entry.kind != EntryKind::command && entry.kind != EntryKind::configuration)
		return fail(ErrorKind::corrupt, text("entry ", entry.index, " is of an unknown kind"));
	return entry;
}

} // namespace neuwerk::consensus
