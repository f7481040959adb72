// Keeps one compressed row for each part of a list.
#include "controller/sets/named/list_cache.h"

#include "base/compression.h"
#include "base/delegated_files.h"
#include "base/text.h"

#include <unistd.h>

namespace neuwerk::sets {

namespace {

// A list with nothing in it still needs a row, so the head always has one.
Result<> write_list(storage::Statement &insert, std::int64_t kind, const std::string &name, const List &list,
		    const List *saved)
{
	for (std::size_t index = 0; index < part_count; index++) {
		const Part &part = list.parts.at(index);
		if (saved ? saved->parts.at(index) == part : part.text().empty() && index != head_index)
			continue;
		const std::string packed = zstd::compress(part.text(), zstd::Level::fast);
		NW_TRY(insert.bind(1, kind)
			       .bind_text(2, name)
			       .bind(3, static_cast<std::int64_t>(index))
			       .bind(4, packed)
			       .run());
	}
	return {};
}

} // namespace

Result<> ListCache::open()
{
	if (database_)
		return {};
	auto opened =
		storage::Database::open({.path = path_, .durability = storage::Durability::checkpoints});
	const auto prepared = opened.and_then([&](storage::Database &database) {
		return database.format(path_, cache_format, cache_format).and_then([&](std::int64_t format) {
			return format > 0
				       ? Result<>()
				       : database.execute(text(
						 "CREATE TABLE IF NOT EXISTS parts (kind INTEGER, list TEXT, "
						 "part INTEGER, zstd BLOB, PRIMARY KEY (kind, list, part));"
						 "CREATE TABLE IF NOT EXISTS saved (id INTEGER PRIMARY KEY, "
						 "time_s INTEGER); PRAGMA user_version = ",
						 cache_format));
		});
	});
	return prepared.transform([&] { database_.emplace(std::move(*opened)); });
}

Result<> ListCache::read()
{
	auto rows = NW_TRY(database_.value().prepare(
		"SELECT kind, list, part, zstd, (SELECT time_s FROM saved) FROM parts"));
	std::map<std::pair<std::size_t, std::string>, Parts> found;
	Result<bool> has_row;
	while ((has_row = rows.step()) && *has_row) {
		const auto kind = static_cast<std::size_t>(rows.integer(0)),
			   index = static_cast<std::size_t>(rows.integer(2));
		auto content = zstd::decompress_at_most(rows.bytes(3), part_limit_bytes);
		if (!content || kind >= list_kinds.size() || index >= part_count)
			return fail(ErrorKind::corrupt, text(path_, ": a row is damaged"));
		found[{kind, std::string(rows.bytes(1))}].at(index) = Part(std::move(*content));
		saved_.saved_s = rows.integer(4);
	}
	return has_row.transform([&](bool) {
		for (auto &[key, parts] : found)
			saved_.lists.at(key.first)[key.second] =
				std::make_shared<const List>(std::move(parts));
	});
}

Result<CachedLists> ListCache::load()
{
	if (!file_exists(path_))
		return saved_;
	const auto loaded = open().and_then([this] { return read(); });
	if (loaded)
		return saved_;
	database_.reset();
	saved_ = {};
	for (const char *suffix : {"-wal", "-shm", ""})
		unlink((path_ + suffix).c_str());
	return std::unexpected(loaded.error());
}

Result<> ListCache::write(const CachedLists &current)
{
	storage::Database &database = database_.value();
	storage::Statement insert, erase, stamp;
	Result<> done =
		database.prepare_all({{insert, "INSERT OR REPLACE INTO parts VALUES (?1, ?2, ?3, ?4)"},
				      {erase, "DELETE FROM parts WHERE kind = ?1 AND list = ?2"},
				      {stamp, "INSERT OR REPLACE INTO saved VALUES (1, ?1)"}});
	for (std::size_t kind = 0; kind < list_kinds.size(); kind++) {
		const Lists &before = saved_.lists.at(kind), &now = current.lists.at(kind);
		const auto number = static_cast<std::int64_t>(kind);
		for (const auto &[name, list] : before)
			if (done && !now.contains(name))
				done = erase.bind(1, number).bind_text(2, name).run();
		for (const auto &[name, list] : now)
			if (done)
				done = write_list(insert, number, name, *list,
						  before.contains(name) ? before.at(name).get() : nullptr);
	}
	return done.and_then([&] { return stamp.bind(1, current.saved_s).run(); });
}

Result<> ListCache::save(const CachedLists &current)
{
	const bool is_time_due = !saved_.of(ListKind::scope).empty() &&
				 std::abs(current.saved_s - saved_.saved_s) >= time_period_s;
	if (current.lists == saved_.lists && !is_time_due)
		return {};
	NW_TRY(open());
	storage::Database &database = database_.value();
	// Checkpoints are too rare for a feed, which may not change again for days.
	const bool has_new_feeds = current.of(ListKind::feed) != saved_.of(ListKind::feed);
	auto done = database.set_durability(has_new_feeds ? storage::Durability::every_commit
							  : storage::Durability::checkpoints)
			    .and_then([&] { return database.begin(); })
			    .and_then([&] { return write(current); })
			    .and_then([&] { return database.commit(); });
	if (done)
		saved_ = current;
	else
		database.rollback();
	return done;
}

} // namespace neuwerk::sets
