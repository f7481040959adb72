// Registers, requests and the applied index on SQLite.
#include "simulator/register_machine.h"

#include "base/text.h"
#include "base/crypto/crypto.h"

#include <array>

namespace neuwerk::simulator {

using consensus::Index;
using Kind = Operation::Kind;

namespace {

constexpr std::string_view file_path = "/state.db";
constexpr int wal_pages_max = 40; // small, so that checkpoints come often
constexpr std::string_view schema = R"(
	CREATE TABLE register(key BLOB PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID;
	CREATE TABLE request(id BLOB PRIMARY KEY, idx INTEGER NOT NULL, refused INTEGER NOT NULL) WITHOUT ROWID;
	CREATE TABLE applied(k INTEGER PRIMARY KEY CHECK(k = 1), idx INTEGER NOT NULL, term INTEGER NOT NULL,
		configuration BLOB NOT NULL, driven INTEGER NOT NULL, durable_count INTEGER NOT NULL);
	INSERT INTO applied VALUES(1, 0, 0, x'', 0, 0);
	PRAGMA user_version = 1;
)";

std::int64_t as_sql(std::uint64_t value)
{
	return static_cast<std::int64_t>(value);
}

std::uint64_t column(const storage::Statement &row, int number)
{
	return static_cast<std::uint64_t>(row.integer(number));
}

// What an image says that it holds.
Result<consensus::Image> applied_in(storage::Database &image)
{
	auto applied = image.prepare("SELECT idx, term, configuration FROM applied");
	if (!applied)
		return std::unexpected(applied.error());
	const auto row = applied->step();
	if (!row || !*row)
		return row ? fail(ErrorKind::corrupt, "image: the applied index is missing")
			   : std::unexpected(row.error());
	auto configuration = consensus::decode_configuration(applied->bytes(2));
	if (!configuration)
		return std::unexpected(configuration.error());
	return consensus::Image{.path = image.path(),
				.index = column(*applied, 0),
				.term = column(*applied, 1),
				.configuration = std::move(*configuration),
				.sha256 = {}};
}

} // namespace

Result<std::unique_ptr<RegisterMachine>> RegisterMachine::open(powerloss::PowerDisk &disk)
{
	const storage::Options file{.path = std::string(file_path),
				    .durability = storage::Durability::checkpoints,
				    .vfs = disk.vfs(),
				    .exclusive = true,
				    .auto_checkpoint_pages = 0};
	auto database = storage::Database::open_settled(file);
	if (!database)
		return std::unexpected(database.error());
	std::unique_ptr<RegisterMachine> machine(new RegisterMachine(disk));
	machine->database_ = std::move(*database);
	const auto version = machine->database_.pragma("user_version");
	if (!version)
		return std::unexpected(version.error());
	Result<> done;
	if (*version == 0)
		done = machine->transact([&machine] { return machine->database_.execute(schema); });
	if (done)
		done = machine->prepare();
	if (done)
		done = machine->load();
	if (!done)
		return std::unexpected(done.error());
	return machine;
}

Result<> RegisterMachine::prepare()
{
	return database_.prepare_all({
		{put_, "INSERT INTO register VALUES(?1, ?2) ON CONFLICT(key) DO UPDATE SET value = ?2"},
		{erase_, "DELETE FROM register WHERE key = ?1"},
		{get_, "SELECT value FROM register WHERE key = ?1"},
		{remember_, "INSERT INTO request VALUES(?1, ?2, ?3)"},
		{recall_, "SELECT idx, refused FROM request WHERE id = ?1"},
		{applied_row_, "UPDATE applied SET idx = ?1, term = ?2, configuration = ?3, driven = ?4, "
			       "durable_count = ?5 WHERE k = 1"},
	});
}

Result<> RegisterMachine::load()
{
	auto query = database_.prepare("SELECT idx, term, configuration, driven, durable_count FROM applied");
	if (!query)
		return std::unexpected(query.error());
	const auto row = query->step();
	if (!row)
		return std::unexpected(row.error());
	if (!*row)
		return fail(ErrorKind::corrupt, "state.db: the row of the applied index is missing");
	applied_ = column(*query, 0);
	term_ = column(*query, 1);
	auto configuration = consensus::decode_configuration(query->bytes(2));
	if (!configuration)
		return std::unexpected(configuration.error());
	configuration_ = std::move(*configuration);
	driven_ = query->integer(3) != 0;
	durable_count_ = query->integer(4);
	return {};
}

Result<> RegisterMachine::transact(const std::function<Result<>()> &change)
{
	auto done = database_.begin();
	if (!done)
		return done;
	done = change();
	if (done)
		done = database_.commit();
	if (!done)
		database_.rollback();
	return done;
}

Result<std::vector<Result<Index>>> RegisterMachine::apply(std::span<const consensus::Entry> entries)
{
	std::vector<Result<Index>> outcomes;
	auto done = transact([&]() -> Result<> {
		for (const consensus::Entry &entry : entries) {
			auto outcome = apply_entry(entry);
			if (!outcome)
				return std::unexpected(outcome.error());
			outcomes.push_back(std::move(*outcome));
		}
		return write_applied();
	});
	if (!done)
		return std::unexpected(done.error());
	return outcomes;
}

// The outer Result is storage's, the inner one the request's.
Result<Result<Index>> RegisterMachine::apply_entry(const consensus::Entry &entry)
{
	if (entry.index != applied_ + 1)
		return fail(ErrorKind::corrupt,
			    text("state.db: entry ", entry.index, " does not follow ", applied_));
	applied_ = entry.index;
	term_ = entry.term;
	if (entry.configuration)
		configuration_ = *entry.configuration;
	if (entry.command.empty())
		return Result<Index>(entry.index);
	const auto request = decode(entry.command);
	if (!request)
		return std::unexpected(request.error());
	const auto refusal = [&request] {
		return fail(ErrorKind::conflict, text("swap: ", request->key, ": it holds another value"));
	};
	recall_.bind(1, request->id);
	const auto known = recall_.step();
	if (!known)
		return std::unexpected(known.error());
	if (*known) {
		const Index index = column(recall_, 0);
		const bool refused = recall_.integer(1) != 0;
		recall_.reset();
		return refused ? Result<Index>(refusal()) : Result<Index>(index);
	}
	const auto performed = perform(*request);
	if (!performed)
		return std::unexpected(performed.error());
	auto remembered = remember_.bind(1, request->id)
				  .bind(2, as_sql(entry.index))
				  .bind(3, std::int64_t{!*performed})
				  .run();
	if (!remembered)
		return std::unexpected(remembered.error());
	return *performed ? Result<Index>(entry.index) : Result<Index>(refusal());
}

Result<Result<>> RegisterMachine::perform(const Request &request)
{
	if (request.kind == Kind::compare_and_swap) {
		const auto value = get(request.key);
		if (!value)
			return std::unexpected(value.error());
		if (*value != request.expected)
			return Result<>(fail(ErrorKind::conflict, "another value"));
	}
	auto done = request.kind == Kind::erase
			    ? erase_.bind(1, request.key).run()
			    : put_.bind(1, request.key).bind(2, as_sql(request.value)).run();
	if (!done)
		return std::unexpected(done.error());
	return Result<>();
}

Result<> RegisterMachine::write_applied()
{
	const std::string configuration = consensus::encode(configuration_);
	return applied_row_.bind(1, as_sql(applied_))
		.bind(2, as_sql(term_))
		.bind(3, configuration)
		.bind(4, std::int64_t{driven_})
		.bind(5, durable_count_)
		.run();
}

// One commit with an fsync of the WAL covers every commit before it; it must change a byte.
Result<> RegisterMachine::make_durable()
{
	durable_count_++;
	driven_ = true;
	auto done = database_.set_durability(storage::Durability::every_commit);
	if (done)
		done = write_applied();
	if (done)
		done = database_.set_durability(storage::Durability::checkpoints);
	return done;
}

Result<> RegisterMachine::bootstrap(const consensus::Configuration &configuration)
{
	configuration_ = configuration;
	if (applied_ == 0)
		applied_ = term_ = 1;
	durable_count_++;
	auto done = database_.set_durability(storage::Durability::every_commit);
	if (done)
		done = write_applied();
	if (done)
		done = database_.set_durability(storage::Durability::checkpoints);
	return done;
}

Result<consensus::Image> RegisterMachine::make_image(const std::string &path)
{
	if (auto copied = database_.backup_to(path); !copied)
		return std::unexpected(copied.error());
	const auto bytes = disk_.read_file(path);
	if (!bytes)
		return fail(ErrorKind::internal, text("make image: ", path, ": it is not there"));
	return consensus::Image{.path = path,
				.index = applied_,
				.term = term_,
				.configuration = configuration_,
				.sha256 = crypto::sha256(*bytes),
				.bytes = bytes->size()};
}

Result<consensus::Image> RegisterMachine::examine(const std::string &image_path) const
{
	auto image = storage::Database::open({.path = image_path, .vfs = disk_.vfs(), .read_only = true});
	if (!image)
		return std::unexpected(image.error());
	return applied_in(*image);
}

Result<> RegisterMachine::install(const std::string &image_path)
{
	auto image = storage::Database::open({.path = image_path, .vfs = disk_.vfs(), .read_only = true});
	if (!image)
		return std::unexpected(image.error());
	auto done = database_.set_durability(storage::Durability::every_commit);
	const std::int64_t durable_count = durable_count_ + 1;
	if (done)
		done = transact([&]() -> Result<> {
			if (auto copied = copy_from(*image); !copied)
				return copied;
			durable_count_ = durable_count;
			driven_ = true;
			return write_applied();
		});
	if (done)
		done = database_.set_durability(storage::Durability::checkpoints);
	return done;
}

Result<> RegisterMachine::copy_from(storage::Database &image)
{
	if (auto emptied = database_.execute("DELETE FROM register; DELETE FROM request"); !emptied)
		return emptied;
	for (const auto &[sql, into, columns] : {std::tuple<std::string_view, storage::Statement &, int>{
							 "SELECT key, value FROM register", put_, 2},
						 {"SELECT id, idx, refused FROM request", remember_, 3}}) {
		auto rows = image.prepare(sql);
		if (!rows)
			return std::unexpected(rows.error());
		for (;;) {
			const auto row = rows->step();
			if (!row)
				return std::unexpected(row.error());
			if (!*row)
				break;
			into.bind(1, rows->bytes(0));
			for (int i = 1; i < columns; i++)
				into.bind(i + 1, rows->integer(i));
			if (auto written = into.run(); !written)
				return written;
		}
	}
	auto applied = applied_in(image);
	if (!applied)
		return std::unexpected(applied.error());
	applied_ = applied->index;
	term_ = applied->term;
	configuration_ = std::move(applied->configuration);
	return {};
}

Result<> RegisterMachine::tidy_up(bool)
{
	return database_.wal_pages() > wal_pages_max ? database_.checkpoint() : Result<>();
}

Result<Value> RegisterMachine::get(std::string_view key)
{
	get_.bind(1, key);
	const auto row = get_.step();
	if (!row)
		return std::unexpected(row.error());
	const Value value = *row ? column(get_, 0) : absent;
	get_.reset();
	return value;
}

Result<std::optional<Index>> RegisterMachine::find_request(std::string_view id)
{
	recall_.bind(1, id);
	const auto row = recall_.step();
	if (!row)
		return std::unexpected(row.error());
	if (!*row)
		return std::nullopt;
	const Index index = column(recall_, 0);
	recall_.reset();
	return index;
}

Result<std::string> RegisterMachine::contents()
{
	std::string out = text("configuration ", crypto::to_hex(consensus::encode(configuration_)), "\n");
	auto query = database_.prepare("SELECT key, value, -1 FROM register UNION ALL "
				       "SELECT id, idx, refused FROM request ORDER BY 3, 1");
	if (!query)
		return std::unexpected(query.error());
	for (;;) {
		const auto row = query->step();
		if (!row)
			return std::unexpected(row.error());
		if (!*row)
			return out;
		out += text(query->bytes(0), ' ', query->integer(1), ' ', query->integer(2), '\n');
	}
}

} // namespace neuwerk::simulator
