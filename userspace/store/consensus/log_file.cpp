// raft.db on SQLite: what a turn writes.
#include "store/consensus/log_file.h"

#include "base/text.h"
#include "store/consensus/log_rows.h"

#include <algorithm>

namespace neuwerk::consensus {

namespace {

// A purge that follows an append may take this much longer than the append alone: a DELETE of everything at
// once would hold up the next turn (Part B, pitfall 9).
constexpr std::size_t purge_rows_min = 32;
constexpr std::uint64_t purge_bytes_max = std::uint64_t{4} << 20;

std::unexpected<Error> impossible(std::string_view why)
{
	return fail(ErrorKind::internal, text("log: the core asked for what Raft forbids: ", why));
}

} // namespace

Result<> LogFile::transact(const std::function<Result<>()> &change)
{
	write_count_++;
	if (auto begun = database_.begin(); !begun)
		return begun;
	auto done = change();
	if (done)
		done = database_.commit();
	if (!done)
		database_.rollback();
	return done;
}

Result<> LogFile::allowed(const HardState &hard, std::span<const LogEntry> entries) const
{
	if (hard.term < hard_.term)
		return impossible(text("term ", hard.term, " after ", hard_.term));
	if (hard.term == hard_.term && hard_.vote != 0 && hard.vote != hard_.vote)
		return impossible(text("a vote for ", hard.vote, " after one for ", hard_.vote, " in term ",
				       hard.term));
	if (hard.commit < hard_.commit)
		return impossible(text("commit index ", hard.commit, " after ", hard_.commit));
	Index last = last_index();
	if (!entries.empty()) {
		if (entries[0].index > last + 1 || entries[0].index < first_)
			return impossible(text("entry ", entries[0].index, " behind ", last));
		if (entries[0].index <= hard_.commit)
			return impossible(text("entry ", entries[0].index, " instead of a committed one"));
		last = entries[0].index - 1;
	}
	for (const LogEntry &entry : entries)
		if (entry.index != ++last)
			return impossible(text("entry ", entry.index, " in the place of ", last));
	if (hard.commit > last)
		return impossible(text("commit index ", hard.commit, ", but the log ends with ", last));
	return {};
}

LogFile::Meta LogFile::meta(const HardState &hard, Index last) const
{
	return {hard, first_, term_before_first_, last, installing_};
}

Result<> LogFile::write(const HardState &hard, std::span<const LogEntry> entries)
{
	if (auto fine = allowed(hard, entries); !fine)
		return fine;
	Index oldest = oldest_;
	const auto done = transact([&]() -> Result<> {
		if (!entries.empty())
			if (auto written = write_rows(entries); !written)
				return written;
		const auto purged = purge(entries.size());
		if (!purged)
			return std::unexpected(purged.error());
		oldest = *purged;
		return write_meta(meta(hard, entries.empty() ? last_index() : entries.back().index));
	});
	if (!done)
		return done;
	hard_ = hard;
	if (!entries.empty())
		forget_from(entries[0].index);
	for (const LogEntry &entry : entries) {
		rows_.push_back({entry.term, static_cast<std::uint32_t>(entry.data.size())});
		data_bytes_ += entry.data.size();
	}
	for (; oldest_ < oldest; oldest_++)
		rows_.pop_front();
	return {};
}

Result<> LogFile::write_rows(std::span<const LogEntry> entries)
{
	if (entries[0].index <= last_index())
		if (auto removed = truncate_.bind(1, as_sql(entries[0].index)).run(); !removed)
			return removed;
	for (const LogEntry &entry : entries) {
		auto written = insert_.bind(1, as_sql(entry.index))
				       .bind(2, as_sql(entry.term))
				       .bind(3, static_cast<std::int64_t>(entry.kind))
				       .bind(4, entry.data)
				       .bind(5, row_crc(entry.index, entry.term, entry.kind, entry.data))
				       .run();
		if (!written)
			return written;
	}
	return {};
}

// The index from which rows are kept now.
Result<Index> LogFile::purge(std::size_t appended)
{
	const std::size_t limit = std::max(purge_rows_min, 2 * appended);
	Index keep = oldest_;
	std::uint64_t bytes = 0;
	while (keep < first_ && keep - oldest_ < limit && bytes < purge_bytes_max)
		bytes += rows_[keep++ - oldest_].bytes;
	if (keep != oldest_)
		if (auto removed = remove_.bind(1, as_sql(keep)).run(); !removed)
			return std::unexpected(removed.error());
	return keep;
}

Result<> LogFile::write_meta(const Meta &meta)
{
	return update_meta_.bind(1, as_sql(meta.hard.term))
		.bind(2, as_sql(meta.hard.vote))
		.bind(3, as_sql(meta.hard.commit))
		.bind(4, as_sql(meta.first))
		.bind(5, as_sql(meta.term_before_first))
		.bind(6, as_sql(meta.last))
		.bind(7, as_sql(meta.installing.index))
		.bind(8, as_sql(meta.installing.term))
		.bind(9, meta_crc({self_, meta.hard.term, meta.hard.vote, meta.hard.commit, meta.first,
				   meta.term_before_first, meta.last, meta.installing.index,
				   meta.installing.term}))
		.bind(10, as_sql(self_))
		.run();
}

Result<> LogFile::begin_install(const HardState &hard, Applied applied)
{
	HardState now = hard;
	now.commit = hard_.commit; // what the image holds is not in this log
	if (auto fine = allowed(now, {}); !fine)
		return fine;
	Meta next = meta(now, last_index());
	next.installing = applied;
	if (auto done = transact([&] { return write_meta(next); }); !done)
		return done;
	hard_ = now;
	installing_ = applied;
	return {};
}

Result<> LogFile::end_install()
{
	HardState hard = hard_;
	hard.commit = std::max(hard.commit, installing_.index);
	const Meta next{hard, installing_.index + 1, installing_.term, installing_.index, {}};
	const auto done = transact([&]() -> Result<> {
		if (auto removed = truncate_.bind(1, std::int64_t{0}).run(); !removed)
			return removed;
		return write_meta(next);
	});
	if (!done)
		return done;
	hard_ = hard;
	become_empty(installing_);
	return {};
}

void LogFile::become_empty(Applied applied)
{
	rows_.clear();
	data_bytes_ = 0;
	first_ = oldest_ = applied.index + 1;
	term_before_first_ = applied.term;
	installing_ = {};
}

void LogFile::forget_from(Index index)
{
	while (last_index() >= index) {
		if (last_index() >= first_)
			data_bytes_ -= rows_.back().bytes;
		rows_.pop_back();
	}
}

std::optional<Term> LogFile::term_of(Index index) const
{
	if (index + 1 == first_)
		return term_before_first_;
	if (index < first_ || index > last_index())
		return std::nullopt;
	return rows_[index - oldest_].term;
}

Result<> LogFile::read(Index from, Index until, std::uint64_t bytes_max,
		       const std::function<void(LogEntry)> &take)
{
	select_.bind(1, as_sql(from)).bind(2, as_sql(until));
	std::uint64_t bytes = 0;
	for (Index expected = from;; expected++) {
		const auto row = select_.step();
		if (!row)
			return std::unexpected(row.error());
		if (!*row)
			return {};
		auto entry = entry_of(select_);
		if (!entry || entry->index != expected) {
			select_.reset();
			return corrupt(entry ? text("entry ", expected, " is missing") : entry.error().what);
		}
		bytes += entry->data.size();
		if (expected != from && bytes > bytes_max) {
			select_.reset();
			return {};
		}
		take(std::move(*entry));
	}
}

void LogFile::compact(Index first)
{
	if (first <= first_ || first > last_index() + 1)
		return;
	const Term before = rows_[first - 1 - oldest_].term;
	for (; first_ < first; first_++)
		data_bytes_ -= rows_[first_ - oldest_].bytes;
	term_before_first_ = before;
}

Result<> LogFile::checkpoint()
{
	auto moved = database_.checkpoint();
	database_.reserve_wal(wal_reserve_bytes_);
	return moved;
}

} // namespace neuwerk::consensus
