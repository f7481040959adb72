// Writes each batch to SQLite in one transaction.
#include "controller/modes/fabric/event_database.h"

#include "base/files.h"
#include "base/log.h"
#include "base/text.h"

#include <set>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view schema = R"(
CREATE TABLE events (fabric TEXT, is_guarded INTEGER, stamp INTEGER, signer BLOB, emitted_ms INTEGER, record BLOB,
	PRIMARY KEY (fabric, is_guarded, stamp, signer));
CREATE INDEX events_by_age ON events (emitted_ms);
CREATE TABLE restrictions (topic TEXT, subject TEXT, stamp INTEGER, since_ms INTEGER, payload TEXT, kept_until_ms INTEGER,
	PRIMARY KEY (topic, subject));
CREATE INDEX restrictions_by_end ON restrictions (kept_until_ms);
)";

// Older releases ignore these tables, so they do not change the format.
constexpr const char *added_schema = R"(
CREATE TABLE IF NOT EXISTS signed_restrictions (fabric TEXT, key TEXT, record BLOB, kept_until_ms INTEGER,
	PRIMARY KEY (fabric, key));
CREATE INDEX IF NOT EXISTS signed_restrictions_by_end ON signed_restrictions (kept_until_ms);
CREATE TABLE IF NOT EXISTS tombstones (map TEXT, key BLOB, stamp INTEGER, origin INTEGER, UNIQUE (map, key));
CREATE INDEX IF NOT EXISTS tombstones_by_age ON tombstones (stamp);
)";

Result<> write_signed_events(storage::Database &database, const EventDatabase::Batch &batch)
{
	storage::Statement put;
	Result<> done = database.execute(added_schema).and_then([&] {
		return database.prepare_all(
			{{put, "INSERT OR REPLACE INTO signed_restrictions VALUES (?1, ?2, ?3, ?4)"}});
	});
	for (const auto &[key, each] : batch.signed_events)
		if (done)
			done = put.bind_text(1, key.first)
				       .bind_text(2, key.second)
				       .bind(3, each.record)
				       .bind(4, each.kept_until_ms)
				       .run();
	return done;
}

Result<> write_tombstones(storage::Database &database, const EventDatabase::Batch &batch, std::int64_t now_ms)
{
	storage::Statement put, trim;
	Result<> done =
		database.prepare_all({{put, "INSERT OR REPLACE INTO tombstones VALUES (?1, ?2, ?3, ?4)"},
				      {trim, "DELETE FROM tombstones WHERE stamp < ?1 OR rowid <= (SELECT "
					     "max(rowid) FROM tombstones) - ?2"}});
	for (const auto &[key, each] : batch.tombstones)
		if (done)
			done = put.bind_text(1, each.map)
				       .bind(2, each.key)
				       .bind(3, static_cast<std::int64_t>(each.stamp))
				       .bind(4, static_cast<std::int64_t>(each.origin))
				       .run();
	return done.and_then([&] {
		return trim.bind(1, static_cast<std::int64_t>(fabric::stamp_at(now_ms - retention_ms)))
			.bind(2, EventDatabase::tombstone_limit_count)
			.run();
	});
}

Result<> write_events(storage::Database &database, const EventDatabase::Batch &batch)
{
	storage::Statement add, trim;
	Result<> done = database.prepare_all(
		{{add, "INSERT OR IGNORE INTO events VALUES (?1, ?2, ?3, ?4, ?5, ?6)"},
		 {trim, "DELETE FROM events WHERE fabric = ?1 AND is_guarded = ?2 AND stamp <= (SELECT stamp "
			"FROM events "
			"WHERE fabric = ?1 AND is_guarded = ?2 ORDER BY stamp DESC LIMIT 1 OFFSET ?3)"}});
	std::set<std::pair<std::string, std::int64_t>> logs;
	for (const auto &[name, event] : batch.events) {
		const std::int64_t is_guarded = fabric::is_guarded(event.topic) ? 1 : 0;
		logs.emplace(name, is_guarded);
		if (done)
			done = add.bind_text(1, name)
				       .bind(2, is_guarded)
				       .bind(3, static_cast<std::int64_t>(event.stamp))
				       .bind(4, event.signer)
				       .bind(5, event.emitted_ms)
				       .bind(6, event.record)
				       .run();
	}
	for (const auto &[name, is_guarded] : logs)
		if (done)
			done = trim.bind_text(1, name)
				       .bind(2, is_guarded)
				       .bind(3, EventDatabase::event_limit_count)
				       .run();
	return done;
}

Result<> write_restrictions(storage::Database &database, const EventDatabase::Batch &batch)
{
	storage::Statement put;
	Result<> done = database.prepare_all(
		{{put, "INSERT OR REPLACE INTO restrictions VALUES (?1, ?2, ?3, ?4, ?5, ?6)"}});
	for (const auto &[key, each] : batch.restrictions)
		if (const std::string payload = to_payload(each); done)
			done = put.bind_text(1, each.topic)
				       .bind_text(2, each.subject)
				       .bind(3, static_cast<std::int64_t>(each.stamp))
				       .bind(4, each.since_ms)
				       .bind_text(5, payload)
				       .bind(6, each.kept_until_ms())
				       .run();
	return done;
}

Result<> for_each_row(storage::Statement &query, const std::function<void()> &take)
{
	for (;;) {
		const auto has_row = query.step();
		if (!has_row || !*has_row)
			return has_row.transform([](bool) {});
		take();
	}
}

} // namespace

bool EventDatabase::exists() const
{
	return database_ || storage::exists(options_).value_or(true);
}

Result<> EventDatabase::open()
{
	NW_TRY(make_private_directory(directory_of(options_.path)));
	auto opened = NW_TRY(storage::Database::open(options_));
	const auto create = [&](std::int64_t found) {
		return found > 0 ? Result<>()
				 : opened.execute(text("BEGIN IMMEDIATE;", schema,
						       "PRAGMA user_version = ", format, "; COMMIT"));
	};
	return opened.format(options_.path, 1, format).and_then(create).transform([&] {
		database_ = std::move(opened);
	});
}

Result<> EventDatabase::with_database(std::int64_t now_ms,
				      const std::function<Result<>(storage::Database &)> &task)
{
	const auto attempt = [&] {
		auto done = (database_ ? Result<>() : open()).and_then([&] { return task(*database_); });
		if (!done)
			database_.reset(); // rolls back the transaction
		return done;
	};
	auto done = attempt();
	if (done || done.error().kind != ErrorKind::corrupt)
		return done;
	const auto aside = NW_TRY(storage::set_aside(options_.path, now_ms));
	log::warning(text(done.error().what, "; set aside as ", aside,
			  ": other members bring the events of the last day"));
	return attempt();
}

Result<> EventDatabase::write(const Batch &batch, std::int64_t now_ms)
{
	const std::string drop_old = text("DELETE FROM events WHERE emitted_ms < ", now_ms - retention_ms,
					  "; DELETE FROM restrictions WHERE kept_until_ms < ", now_ms,
					  "; DELETE FROM signed_restrictions WHERE kept_until_ms < ", now_ms);
	return with_database(now_ms, [&](storage::Database &database) {
		return database.begin()
			.and_then([&] { return write_events(database, batch); })
			.and_then([&] { return write_restrictions(database, batch); })
			.and_then([&] { return write_signed_events(database, batch); })
			.and_then([&] { return write_tombstones(database, batch, now_ms); })
			.and_then([&] { return database.execute(drop_old); })
			.and_then([&] { return database.commit(); });
	});
}

Result<std::vector<Restriction>> EventDatabase::restrictions(std::int64_t now_ms)
{
	std::vector<Restriction> found;
	const auto read = [&](storage::Statement &&row) {
		return for_each_row(row, [&] {
			found.push_back(read_event({std::string(row.bytes(0)), std::string(row.bytes(1)),
						    std::string(row.bytes(2)), "", row.integer(3),
						    static_cast<std::uint64_t>(row.integer(4))}));
		});
	};
	const auto ask = [&](storage::Database &database) {
		return database.prepare("SELECT topic, subject, payload, since_ms, stamp FROM restrictions")
			.and_then(read);
	};
	return (exists() ? with_database(now_ms, ask) : Result<>()).transform([&] {
		return std::move(found);
	});
}

Result<std::vector<std::string>> EventDatabase::records(const std::string &fabric, std::int64_t now_ms)
{
	std::vector<std::string> found;
	const auto read = [&](storage::Statement &&row) {
		return for_each_row(row.bind_text(1, fabric), [&] { found.emplace_back(row.bytes(0)); });
	};
	const auto ask = [&](storage::Database &database) {
		return database.prepare("SELECT record FROM events WHERE fabric = ?1 ORDER BY stamp")
			.and_then(read);
	};
	return (exists() ? with_database(now_ms, ask) : Result<>()).transform([&] {
		return std::move(found);
	});
}

Result<std::vector<std::pair<std::string, std::string>>> EventDatabase::signed_events(std::int64_t now_ms)
{
	std::vector<std::pair<std::string, std::string>> found;
	const auto ask = [&](storage::Database &database) {
		return database.execute(added_schema)
			.and_then([&] {
				return database.prepare("SELECT fabric, record FROM signed_restrictions");
			})
			.and_then([&](storage::Statement &&row) {
				return for_each_row(row,
						    [&] { found.emplace_back(row.bytes(0), row.bytes(1)); });
			});
	};
	return (exists() ? with_database(now_ms, ask) : Result<>()).transform([&] {
		return std::move(found);
	});
}

Result<std::vector<fabric::Tombstone>> EventDatabase::tombstones(std::int64_t now_ms)
{
	std::vector<fabric::Tombstone> found;
	const auto read = [&](storage::Statement &&row) {
		return for_each_row(row, [&] {
			found.push_back({std::string(row.bytes(0)), std::string(row.bytes(1)),
					 static_cast<std::uint64_t>(row.integer(2)),
					 static_cast<fabric::NodeId>(row.integer(3))});
		});
	};
	const auto ask = [&](storage::Database &database) {
		return database.execute(added_schema)
			.and_then([&] {
				return database.prepare("SELECT map, key, stamp, origin FROM tombstones");
			})
			.and_then(read);
	};
	return (exists() ? with_database(now_ms, ask) : Result<>()).transform([&] {
		return std::move(found);
	});
}

} // namespace neuwerk::daemon
