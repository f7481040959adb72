// Numbers the entries of each kind, and deletes the oldest.
#include "features/changes/change_table.h"

#include "base/json_fields.h"
#include "base/log.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "telemetry/history/rows.h"

#include <random>

namespace neuwerk::daemon {

Result<storage::Statement> ChangeTable::prepare(std::string_view sql)
{
	if (database_)
		return database_->prepare(sql);
	auto opened =
		storage::Database::open({.path = path_, .durability = storage::Durability::checkpoints});
	return opened
		.and_then([](storage::Database &database) {
			return database.format("changes", changes_format, changes_format);
		})
		.and_then([&](std::int64_t format) {
			return format > 0 ? Result<>()
					  : opened->execute(text(
						    "BEGIN; CREATE TABLE changes (kind INTEGER, number "
						    "INTEGER, time_ms INTEGER, id INTEGER, entry TEXT, "
						    "UNIQUE (kind, number)); CREATE INDEX changes_by_time ON "
						    "changes (time_ms, id); PRAGMA user_version = ",
						    changes_format, "; COMMIT"));
		})
		.and_then([&] {
			database_ = std::make_unique<storage::Database>(std::move(*opened));
			return database_->prepare(sql);
		});
}

Result<> ChangeTable::add(Kind kind, std::int64_t time_ms, boost::json::object entry)
{
	const std::int64_t id = std::random_device()();
	entry.insert({{"kind", kind_names.at(static_cast<std::size_t>(kind))},
		      {"time", format_time(time_ms)},
		      {"time_ms", time_ms},
		      {"id", id}});
	return insert(kind, {time_ms, id}, boost::json::serialize(entry));
}

Result<> ChangeTable::add_copy(const boost::json::object &entry)
{
	const auto time_ms = json_fields::integer_member(entry, "time_ms"),
		   id = json_fields::integer_member(entry, "id");
	if (!time_ms || !id)
		return fail(ErrorKind::corrupt, "a change of another member has no time or no id");
	return insert(Kind::copy, {*time_ms, *id}, boost::json::serialize(entry));
}

Result<> ChangeTable::insert(Kind kind, history::Position position, const std::string &json)
{
	const auto index = static_cast<std::size_t>(kind);
	const std::string last = text("(SELECT max(number) FROM changes WHERE kind = ", index, ')');
	const auto write = [&] {
		return prepare(text("INSERT INTO changes SELECT ", index, ", 1 + ifnull(", last,
				    ", 0), ?1, ?2, ?3",
				    kind == Kind::copy ? " WHERE NOT EXISTS (SELECT 1 FROM changes WHERE "
							 "time_ms = ?1 AND id = ?2)"
						       : ""))
			.and_then([&](storage::Statement &&statement) {
				return statement.bind(1, position.time_ms)
					.bind(2, position.id)
					.bind_text(3, json)
					.run();
			})
			.and_then([&] {
				return database_->execute(text("DELETE FROM changes WHERE kind = ", index,
							       " AND number <= ", last, " - ",
							       limit_counts.at(index)));
			});
	};
	const std::scoped_lock lock(mutex_);
	if (Result<> done = write(); done || done.error().kind != ErrorKind::corrupt)
		return done;
	database_.reset();
	const auto kept = NW_TRY(storage::set_aside(path_, position.time_ms));
	log::warning("the list of changes is damaged, and starts again; the old file is " + kept);
	return write();
}

Result<boost::json::array> ChangeTable::list(const history::Filter &filter, std::optional<Kind> kind,
					     std::size_t limit)
{
	const std::scoped_lock lock(mutex_);
	auto statement =
		prepare(text("SELECT entry FROM changes WHERE time_ms >= ? AND (time_ms, id) < (?, "
			     "?) AND instr(lower(entry), ?)",
			     kind ? text(" AND +kind IN (", static_cast<int>(*kind), ", ",
					 static_cast<int>(kind == Kind::change ? Kind::copy : *kind), ')')
				  : "",
			     " ORDER BY time_ms DESC, id DESC"));
	if (statement)
		statement->bind(1, filter.since_ms)
			.bind(2, filter.before.time_ms)
			.bind(3, filter.before.id)
			.bind_text(4, filter.word);
	boost::json::array items;
	const auto take = [&](const storage::Statement &row) {
		if (auto entry = json_fields::object_of(row.bytes(0)))
			items.emplace_back(std::move(*entry));
		return items.size() <= limit;
	};
	return history::for_each_row(std::move(statement), take).transform([&] { return std::move(items); });
}

// A number beyond the last one is of a file that was lost.
Result<boost::json::array> ChangeTable::list_after(std::int64_t number)
{
	const std::scoped_lock lock(mutex_);
	auto statement = prepare(text(
		"SELECT entry, number FROM changes WHERE kind = 0 AND number > iif(?1 > (SELECT max(number) "
		"FROM changes WHERE kind = 0), 0, ?1) ORDER BY number LIMIT ",
		copy_batch_count));
	if (statement)
		statement->bind(1, number);
	boost::json::array items;
	const auto take = [&](const storage::Statement &row) {
		if (auto entry = json_fields::object_of(row.bytes(0)))
			items.emplace_back(std::move(*entry)).get_object()["number"] = row.integer(1);
		return true;
	};
	return history::for_each_row(std::move(statement), take).transform([&] { return std::move(items); });
}

} // namespace neuwerk::daemon
