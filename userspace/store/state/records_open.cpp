// state.db: how it is created, checked and loaded, and the rows that the records need for that.
#include "base/crc32c.h"
#include "base/text.h"
#include "store/state/records.h"

#include <utility>

namespace neuwerk::state {

namespace {

constexpr int schema_version = 2;
// mod_ms and crc are ours beside the key space of the specification; unpacked_bytes 0: not compressed.
// `request` stays empty: older members refuse an image without it.
constexpr std::string_view schema = R"(
	CREATE TABLE applied(k INTEGER PRIMARY KEY CHECK(k = 1), idx INTEGER NOT NULL, term INTEGER NOT NULL,
		time_ms INTEGER NOT NULL, record_count INTEGER NOT NULL, digest INTEGER NOT NULL,
		durable_count INTEGER NOT NULL, driven INTEGER NOT NULL, conf BLOB NOT NULL, crc INTEGER NOT NULL);
	CREATE TABLE kv(key BLOB PRIMARY KEY, value BLOB NOT NULL, unpacked_bytes INTEGER NOT NULL,
		rev INTEGER NOT NULL, mod_index INTEGER NOT NULL, mod_ms INTEGER NOT NULL,
		crc INTEGER NOT NULL) WITHOUT ROWID;
	CREATE TABLE request(idx INTEGER PRIMARY KEY, id BLOB NOT NULL, time_ms INTEGER NOT NULL,
		refusal INTEGER NOT NULL, what TEXT NOT NULL, crc INTEGER NOT NULL);
	PRAGMA user_version = 2;
)";

std::uint64_t column(const storage::Statement &row, int number)
{
	return static_cast<std::uint64_t>(row.integer(number));
}

} // namespace

std::unexpected<Error> Records::corrupt(std::string_view why) const
{
	return fail(ErrorKind::corrupt, text("state: ", database_.path(), ": ", why,
					     "; the file is damaged: restore from a backup"));
}

Result<std::unique_ptr<Records>> Records::open(const Options &options, bool log_exists, Committed committed)
{
	const storage::Options file{.path = options.directory + "/state.db",
				    .durability = options.synced ? storage::Durability::every_commit
								 : storage::Durability::none,
				    .vfs = options.vfs,
				    .auto_checkpoint_pages = 0};
	const auto there = storage::exists(file);
	if (!there)
		return std::unexpected(there.error());
	if (!*there && log_exists)
		return fail(ErrorKind::corrupt, text("state: ", file.path,
						     ": the file is missing beside a raft.db: put it back or "
						     "restore from a backup"));
	auto database = storage::Database::open_settled(file);
	if (!database)
		return std::unexpected(database.error());
	auto records = std::make_unique<Records>();
	records->database_ = std::move(*database);
	records->committed_ = std::move(committed);
	records->synced_ = options.synced;
	records->vfs_ = options.vfs;
	records->limits_ = options.limits;
	records->known_version_ = options.known_version;

	const auto version = records->database_.format("state", schema_version, schema_version);
	if (!version)
		return std::unexpected(version.error());
	if (*version < 0 || (*version == 0 && log_exists))
		return records->corrupt("it is empty");
	// Durable before there is a raft.db: from then on, an absent state.db means damage.
	if (*version == 0)
		if (auto created = records->create(); !created)
			return std::unexpected(created.error());
	if (auto loaded = records->load(); !loaded)
		return std::unexpected(loaded.error());
	if (options.synced)
		if (auto set = records->database_.set_durability(storage::Durability::checkpoints); !set)
			return std::unexpected(set.error());
	records->database_.reserve_wal(options.limits.wal_reserve_bytes);
	records->publish();
	return records;
}

Result<> Records::create()
{
	if (auto begun = database_.begin(); !begun)
		return begun;
	auto made = database_.execute(schema);
	if (made)
		made = database_.execute("INSERT INTO applied VALUES(1, 0, 0, 0, 0, 0, 0, 0, x'', 0)");
	if (made)
		made = prepare();
	if (made)
		made = write_applied();
	if (made)
		made = database_.commit();
	if (!made)
		database_.rollback();
	return made;
}

Result<> Records::prepare()
{
	const auto prepared = database_.prepare_all({
		{look_up_, "SELECT rev, crc FROM kv WHERE key = ?1"},
		{put_, "INSERT INTO kv(key, value, unpacked_bytes, rev, mod_index, mod_ms, crc) "
		       "VALUES(?1, ?2, ?3, ?4, ?5, ?6, ?7) ON CONFLICT(key) DO UPDATE SET value = ?2, "
		       "unpacked_bytes = ?3, rev = ?4, mod_index = ?5, mod_ms = ?6, crc = ?7"},
		{erase_, "DELETE FROM kv WHERE key = ?1"},
		{stale_, "SELECT key FROM kv WHERE key >= ?1 AND key < ?2 AND mod_ms < ?3 "
			 "ORDER BY key LIMIT ?4"},
		{applied_row_,
		 "UPDATE applied SET idx = ?1, term = ?2, time_ms = ?3, record_count = ?4, "
		 "digest = ?5, durable_count = ?6, driven = ?7, conf = ?8, crc = ?9 WHERE k = 1"},
	});
	return prepared ? prepared : corrupt(prepared.error().what);
}

Result<> Records::load()
{
	auto done = database_.check();
	if (done)
		done = prepare();
	if (done)
		done = load_applied();
	const std::uint64_t digest = digest_;
	digest_ = 0;
	if (done)
		done = verify_records();
	if (done && digest_ != digest)
		return corrupt("the sum of all checksums does not fit: a row is missing");
	return done;
}

Result<> Records::load_applied()
{
	auto query =
		database_.prepare("SELECT idx, term, time_ms, record_count, digest, durable_count, driven, "
				  "conf, crc FROM applied");
	if (!query)
		return corrupt(query.error().what);
	const auto row = query->step();
	if (!row)
		return std::unexpected(row.error());
	if (!*row)
		return corrupt("the row of the applied index is missing");
	applied_ = column(*query, 0);
	term_ = column(*query, 1);
	time_ms_ = query->integer(2);
	record_count_ = column(*query, 3);
	digest_ = column(*query, 4);
	durable_count_ = column(*query, 5);
	driven_ = query->integer(6) != 0;
	if (query->integer(8) !=
	    crc32c_of_parts({query->bytes(7)}, {applied_, term_, column(*query, 2), record_count_, digest_,
						durable_count_, column(*query, 6)}))
		return corrupt("the checksum of the applied index does not fit");
	auto configuration = consensus::decode_configuration(query->bytes(7));
	if (!configuration)
		return corrupt(configuration.error().what);
	configuration_ = std::move(*configuration);
	return {};
}

Result<> Records::verify_records()
{
	auto query =
		database_.prepare("SELECT key, value, unpacked_bytes, rev, mod_index, mod_ms, crc FROM kv");
	if (!query)
		return corrupt(query.error().what);
	std::uint64_t count = 0;
	for (;; count++) {
		const auto row = query->step();
		if (!row)
			return std::unexpected(row.error());
		if (!*row)
			break;
		const std::uint32_t crc = record_crc(query->bytes(0), query->bytes(1), column(*query, 2),
						     column(*query, 3), column(*query, 4), query->integer(5));
		if (query->integer(6) != crc)
			return corrupt(text("the checksum of record ", query->bytes(0), " does not fit"));
		digest_ += crc;
	}
	if (count != record_count_)
		return corrupt(text(count, " records are there instead of ", record_count_));
	return {};
}

Result<> Records::write_applied()
{
	const std::uint64_t driven = driven_ ? 1 : 0;
	const std::string configuration = consensus::encode(configuration_);
	const std::uint32_t crc =
		crc32c_of_parts({configuration}, {applied_, term_, static_cast<std::uint64_t>(time_ms_),
						  record_count_, digest_, durable_count_, driven});
	return applied_row_.bind(1, static_cast<std::int64_t>(applied_))
		.bind(2, static_cast<std::int64_t>(term_))
		.bind(3, time_ms_)
		.bind(4, static_cast<std::int64_t>(record_count_))
		.bind(5, static_cast<std::int64_t>(digest_))
		.bind(6, static_cast<std::int64_t>(durable_count_))
		.bind(7, static_cast<std::int64_t>(driven))
		.bind(8, configuration)
		.bind(9, std::int64_t{crc})
		.run();
}

// One commit with an fsync of the WAL covers every commit before it.
Result<> Records::commit_durably(const std::function<Result<>()> &change)
{
	if (!synced_)
		return change();
	auto done = database_.set_durability(storage::Durability::every_commit);
	if (done)
		done = change();
	if (done)
		done = database_.set_durability(storage::Durability::checkpoints);
	return done;
}

// It must change a byte: SQLite writes nothing for an UPDATE that leaves a row as it is.
Result<> Records::make_durable()
{
	durable_count_++;
	driven_ = true;
	return commit_durably([this] { return write_applied(); });
}

Result<> Records::bootstrap(const consensus::Configuration &configuration)
{
	configuration_ = configuration;
	if (applied_ == 0)
		applied_ = term_ = 1;
	durable_count_++;
	auto done = commit_durably([this] { return write_applied(); });
	publish();
	return done;
}

Result<> Records::mark_as_copy(const std::string &path)
{
	auto database = storage::Database::open({.path = path});
	if (!database)
		return std::unexpected(database.error());
	Records copy;
	copy.database_ = std::move(*database);
	auto done = copy.prepare();
	if (done)
		done = copy.load_applied();
	copy.driven_ = false;
	if (done)
		done = copy.write_applied();
	if (done)
		done = copy.database_.execute("PRAGMA journal_mode = DELETE");
	return done;
}

} // namespace neuwerk::state
