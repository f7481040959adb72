// raft.db: term, vote, commit index and the log, each change one transaction and one fsync.
//
// Findings Part B; duties U1 (the hard state is written with the entries) and U5 (the term before the first
// entry stays known).
#pragma once

#include "store/consensus/consensus.h"
#include "base/storage/storage.h"

#include <deque>
#include <functional>

namespace neuwerk::consensus {

// Where the state machine stands.
struct Applied {
	Index index = 0;
	Term term = 0;

	bool operator==(const Applied &) const = default;
};

class LogFile {
public:
	// Creates the file (only where `options.fresh`) for options.self, so that it begins behind `applied`.
	// Otherwise checks every row against its CRC, that no index is missing, and that the log fits the
	// state machine. A crash between the two halves of an installation (begin_install) is completed here.
	[[nodiscard]] static Result<LogFile> open(const Options &options, Applied applied);

	// One transaction, one fsync: the entries stand behind entries[0].index - 1, whatever stood there
	// goes; `hard` with them. Refuses (internal) what Raft forbids: a term that goes back, a second vote
	// in a term, a gap, losing committed entries.
	[[nodiscard]] Result<> write(const HardState &hard, std::span<const LogEntry> entries);

	// The state machine is about to become an image of `applied`: from here on it may be ahead of the
	// log.
	[[nodiscard]] Result<> begin_install(const HardState &hard, Applied applied);
	// It is: the log begins behind it, empty.
	[[nodiscard]] Result<> end_install();

	// Entries of [from, until), as they stand on disk: at least one where there is one, then up to
	// bytes_max of data. Calls `take` for each.
	[[nodiscard]] Result<> read(Index from, Index until, std::uint64_t bytes_max,
				    const std::function<void(LogEntry)> &take);

	// Entries before `first` are not needed any more; the rows go with later writes. Takes effect on disk
	// with the next write.
	void compact(Index first);

	[[nodiscard]] Result<> checkpoint();

	// Transactions since open().
	[[nodiscard]] std::uint64_t write_count() const
	{
		return write_count_;
	}

	// Of an entry from first_index() - 1 to last_index(); nullopt: not kept any more, or not there yet.
	[[nodiscard]] std::optional<Term> term_of(Index index) const;
	[[nodiscard]] NodeId self() const
	{
		return self_;
	}
	[[nodiscard]] const HardState &hard_state() const
	{
		return hard_;
	}
	[[nodiscard]] Index first_index() const // of the first entry, or of the next one
	{
		return first_;
	}
	[[nodiscard]] Index last_index() const
	{
		return oldest_ + rows_.size() - 1;
	}
	[[nodiscard]] std::uint64_t data_bytes() const // from first_index() on
	{
		return data_bytes_;
	}
	[[nodiscard]] int wal_pages() const
	{
		return database_.wal_pages();
	}
	[[nodiscard]] std::uint64_t file_bytes() const
	{
		return database_.file_bytes();
	}

private:
	struct Row {
		Term term;
		std::uint32_t bytes;
	};
	// The row `meta`, as it stands on disk.
	struct Meta {
		HardState hard;
		Index first = 1;
		Term term_before_first = 0;
		Index last = 0;     // a log that ends elsewhere has lost its end
		Applied installing; // index 0: no installation is under way
	};

	// log_file_open.cpp
	[[nodiscard]] Result<> create(NodeId self, Applied applied);
	[[nodiscard]] Result<> prepare();
	[[nodiscard]] Result<Meta> load_meta(const Options &options);
	[[nodiscard]] Result<> load(const Options &options, Applied applied);
	[[nodiscard]] Result<> adopt(NodeId self);
	[[nodiscard]] Result<> load_rows(const Meta &meta);
	[[nodiscard]] Result<> fits(Applied applied) const;
	[[nodiscard]] std::unexpected<Error> corrupt(std::string_view why) const;

	[[nodiscard]] Result<> transact(const std::function<Result<>()> &change);
	[[nodiscard]] Result<> allowed(const HardState &hard, std::span<const LogEntry> entries) const;
	[[nodiscard]] Result<> write_rows(std::span<const LogEntry> entries);
	[[nodiscard]] Result<Index> purge(std::size_t appended);
	[[nodiscard]] Result<> write_meta(const Meta &meta);
	[[nodiscard]] Meta meta(const HardState &hard, Index last) const;
	void forget_from(Index index);
	void become_empty(Applied applied);

	storage::Database database_;
	storage::Statement insert_, select_, remove_, truncate_, update_meta_;
	NodeId self_ = 0;
	HardState hard_;
	Index first_ = 1;
	Term term_before_first_ = 0;
	Index oldest_ = 1;     // of the rows that are still there; at most first_
	std::deque<Row> rows_; // from oldest_ on
	std::uint64_t data_bytes_ = 0, write_count_ = 0, wal_reserve_bytes_ = 0;
	Applied installing_;
};

} // namespace neuwerk::consensus
