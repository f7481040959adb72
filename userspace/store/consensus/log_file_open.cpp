// raft.db: how it is created, and what is believed at the start.
#include "base/text.h"
#include "store/consensus/log_file.h"
#include "store/consensus/log_rows.h"

#include <algorithm>
#include <limits>
#include <random>

namespace neuwerk::consensus {

namespace {

constexpr int schema_version = 2;
constexpr std::string_view schema = R"(
	CREATE TABLE meta(k INTEGER PRIMARY KEY CHECK(k = 1), self INTEGER NOT NULL, term INTEGER NOT NULL,
		vote INTEGER NOT NULL, commit_idx INTEGER NOT NULL, first_idx INTEGER NOT NULL,
		prev_term INTEGER NOT NULL, last_idx INTEGER NOT NULL, install_idx INTEGER NOT NULL, install_term INTEGER NOT NULL,
		crc INTEGER NOT NULL);
	CREATE TABLE log(idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, type INTEGER NOT NULL,
		data BLOB NOT NULL, crc INTEGER NOT NULL);
	PRAGMA user_version = 2;
)";

// For a node that nobody gave one.
NodeId random_id()
{
	std::random_device random; // getrandom
	NodeId id = 0;
	while (id == 0)
		id = NodeId{random()} << 32 | random();
	return id;
}

} // namespace

std::unexpected<Error> LogFile::corrupt(std::string_view why) const
{
	return fail(ErrorKind::corrupt,
		    text("log: ", database_.path(), ": ", why,
			 "; the file is damaged or not the one of this state.db: restore from a backup"));
}

Result<LogFile> LogFile::open(const Options &options, Applied applied)
{
	const storage::Options file{.path = options.log_path,
				    .durability = options.synced ? storage::Durability::every_commit
								 : storage::Durability::none,
				    .vfs = options.vfs,
				    .exclusive = true,
				    .auto_checkpoint_pages = 0};
	const auto there = storage::exists(file);
	if (!there)
		return std::unexpected(there.error());
	if (!*there && !options.fresh)
		return fail(ErrorKind::corrupt,
			    text("log: ", options.log_path,
				 ": the file is missing, but state.db was written with one: "
				 "put it back or restore from a backup"));
	auto database = storage::Database::open_settled(file);
	if (!database)
		return std::unexpected(database.error());
	LogFile log;
	log.database_ = std::move(*database);

	const auto version = log.database_.format("log", schema_version, schema_version);
	if (!version)
		return std::unexpected(version.error());
	if (*version < 0 || (*version == 0 && !options.fresh))
		return log.corrupt("it is empty");
	if (*version == 0)
		if (auto made = log.create(options.self != 0 ? options.self : random_id(), applied); !made)
			return std::unexpected(made.error());
	if (auto checked = log.database_.check(); !checked)
		return std::unexpected(checked.error());
	if (auto prepared = log.prepare(); !prepared)
		return log.corrupt(prepared.error().what);
	if (auto loaded = log.load(options, applied); !loaded)
		return std::unexpected(loaded.error());
	log.wal_reserve_bytes_ = options.limits.wal_reserve_bytes;
	log.database_.reserve_wal(log.wal_reserve_bytes_);
	return log;
}

Result<> LogFile::create(NodeId self, Applied applied)
{
	const Index first = applied.index + 1;
	const HardState hard{.term = applied.term, .vote = 0, .commit = applied.index};
	return transact([&]() -> Result<> {
		if (auto made = database_.execute(schema); !made)
			return made;
		return database_.execute(text(
			"INSERT INTO meta VALUES(1, ", as_sql(self), ", ", as_sql(hard.term), ", 0, ",
			as_sql(hard.commit), ", ", as_sql(first), ", ", as_sql(applied.term), ", ",
			as_sql(applied.index), ", 0, 0, ",
			meta_crc({self, hard.term, 0, hard.commit, first, applied.term, applied.index, 0, 0}),
			")"));
	});
}

Result<> LogFile::prepare()
{
	return database_.prepare_all({
		{insert_, "INSERT INTO log(idx, term, type, data, crc) VALUES(?1, ?2, ?3, ?4, ?5)"},
		{select_,
		 "SELECT idx, term, type, data, crc FROM log WHERE idx >= ?1 AND idx < ?2 ORDER BY idx"},
		{remove_, "DELETE FROM log WHERE idx < ?1"},
		{truncate_, "DELETE FROM log WHERE idx >= ?1"},
		{update_meta_,
		 "UPDATE meta SET self = ?10, term = ?1, vote = ?2, commit_idx = ?3, first_idx = ?4, "
		 "prev_term = ?5, last_idx = ?6, install_idx = ?7, install_term = ?8, crc = ?9 "
		 "WHERE k = 1"},
	});
}

Result<LogFile::Meta> LogFile::load_meta(const Options &options)
{
	auto query = database_.prepare("SELECT self, term, vote, commit_idx, first_idx, prev_term, "
				       "last_idx, install_idx, install_term, crc FROM meta");
	if (!query)
		return corrupt(query.error().what);
	const auto row = query->step();
	if (!row)
		return std::unexpected(row.error());
	if (!*row)
		return corrupt("the row of term and vote is missing");
	self_ = column(*query, 0);
	const Meta meta{{column(*query, 1), column(*query, 2), column(*query, 3)},
			column(*query, 4),
			column(*query, 5),
			column(*query, 6),
			{column(*query, 7), column(*query, 8)}};
	if (query->integer(9) !=
	    meta_crc({self_, meta.hard.term, meta.hard.vote, meta.hard.commit, meta.first,
		      meta.term_before_first, meta.last, meta.installing.index, meta.installing.term}))
		return corrupt("the checksum of term and vote does not fit");
	const NodeId self = options.self;
	if (self != 0 && self != self_ && !options.adopt)
		return fail(ErrorKind::conflict,
			    text("log: ", database_.path(), ": it belongs to the node with the raft id ",
				 self_, ", this is ", self,
				 ": the files of another node were copied here, or node_id was changed"));
	return meta;
}

Result<> LogFile::load(const Options &options, Applied applied)
{
	auto meta = load_meta(options);
	if (!meta)
		return std::unexpected(meta.error());
	hard_ = meta->hard;
	first_ = meta->first;
	term_before_first_ = meta->term_before_first;
	if (auto loaded = load_rows(*meta); !loaded)
		return loaded;
	if (options.fresh && last_index() >= first_)
		return corrupt("it holds entries, but state.db is new or a restored copy: move raft.db away");
	// The machine became the image, the log did not follow (U5: the machine wins).
	if (meta->installing.index != 0 && applied == meta->installing) {
		installing_ = meta->installing;
		return end_install();
	}
	if (options.adopt && options.self != self_)
		if (auto adopted = adopt(options.self); !adopted)
			return adopted;
	if (auto fitting = fits(applied); !fitting)
		return fitting;
	// U4: the core must not see a commit index outside of [applied, last].
	hard_.commit = std::max(hard_.commit, applied.index);
	return {};
}

// The vote goes with the old id: nobody else could have asked for one.
Result<> LogFile::adopt(NodeId self)
{
	self_ = self;
	hard_.vote = 0;
	return transact([&] { return write_meta(meta(hard_, last_index())); });
}

Result<> LogFile::load_rows(const Meta &meta)
{
	oldest_ = first_;
	Term term = 0;
	select_.bind(1, std::int64_t{0}).bind(2, std::numeric_limits<std::int64_t>::max());
	for (;;) {
		const auto row = select_.step();
		if (!row)
			return std::unexpected(row.error());
		if (!*row)
			break;
		const auto entry = entry_of(select_);
		if (!entry)
			return corrupt(entry.error().what);
		if (rows_.empty())
			oldest_ = entry->index;
		if (entry->index != oldest_ + rows_.size())
			return corrupt(text("entry ", oldest_ + rows_.size(), " is missing"));
		if (entry->term < term)
			return corrupt(text("the term of entry ", entry->index, " goes back"));
		term = entry->term;
		rows_.push_back({entry->term, static_cast<std::uint32_t>(entry->data.size())});
		if (entry->index >= first_)
			data_bytes_ += entry->data.size();
	}
	if (oldest_ > first_ || last_index() + 1 < first_)
		return corrupt(text("it begins with entry ", oldest_, " and not with ", first_));
	if (last_index() != meta.last || meta.last < meta.hard.commit)
		return corrupt(text("it ends with entry ", last_index(), " and not with ", meta.last));
	if (term > hard_.term)
		return corrupt(text("it ends with an entry of term ", term, " in term ", hard_.term));
	return {};
}

Result<> LogFile::fits(Applied applied) const
{
	if (applied.index + 1 < first_)
		return corrupt(
			text("it begins with entry ", first_, ", but state.db needs ", applied.index + 1));
	if (applied.index > last_index())
		return corrupt(text("it ends with entry ", last_index(), ", but state.db has applied ",
				    applied.index));
	const Term term = *term_of(applied.index);
	if (term != applied.term)
		return corrupt(text("entry ", applied.index, " is of term ", term,
				    ", but state.db has applied one of term ", applied.term));
	return {};
}

} // namespace neuwerk::consensus
