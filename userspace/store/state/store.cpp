// The records behind their door: engine, state.db, readers and watchers put together.
#include "base/address.h"
#include "base/error_codes.h"
#include "base/fd.h"
#include "base/files.h"
#include "base/log.h"
#include "base/text.h"
#include "store/records/records.h"
#include "store/state/command.h"
#include "store/state/readers.h"
#include "store/state/records.h"
#include "store/state/watchers.h"

#include <fcntl.h>
#include <semaphore.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <optional>
#include <shared_mutex>

namespace neuwerk::state {

namespace {

std::int64_t system_time_ms()
{
	const auto since_epoch = std::chrono::system_clock::now().time_since_epoch();
	return std::chrono::duration_cast<std::chrono::milliseconds>(since_epoch).count();
}

void end_process(const Error &error)
{
	log::error(text("stopping, because the store cannot be written: ", error.what));
	_exit(exit_failed);
}

// One process per store: a second one would rewrite what the first is writing.
Result<Fd> lock_directory(const std::string &directory)
{
	if (auto made = make_directories(directory); !made)
		return std::unexpected(made.error());
	Fd locked(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
	if (!locked)
		return std::unexpected(system_error("open", directory, errno));
	if (flock(locked.get(), LOCK_EX | LOCK_NB) == 0)
		return locked;
	if (errno == EWOULDBLOCK)
		return fail(ErrorKind::unavailable,
			    text("store: ", directory, ": another process uses it: is neuwerkd running?"));
	return std::unexpected(system_error("lock", directory, errno));
}

// One thread gives, one waits. std::future would cost every write three more system calls.
class Answer {
public:
	Answer()
	{
		sem_init(&given_, 0, 0);
	}
	Answer(const Answer &) = delete;
	Answer &operator=(const Answer &) = delete;
	~Answer()
	{
		sem_destroy(&given_);
	}
	void give(Result<Index> outcome)
	{
		outcome_ = std::move(outcome);
		sem_post(&given_);
	}
	Result<Index> await()
	{
		while (sem_wait(&given_) != 0)
			; // a signal came
		return std::move(*outcome_);
	}

private:
	sem_t given_;
	std::optional<Result<Index>> outcome_;
};

} // namespace

// Destroyed from the bottom: the engine stops before what it drives goes away.
struct Store::State {
	Fd locked; // the directory
	std::function<std::int64_t()> now_ms;
	std::function<std::uint32_t(const Write &)> version_of;
	Watchers watchers;
	std::shared_mutex interceptor_mutex;
	Interceptor interceptor;
	std::unique_ptr<Records> records;
	std::unique_ptr<Readers> readers;
	std::unique_ptr<consensus::ConsensusEngine> engine;

	[[nodiscard]] Result<std::optional<Record>> get(std::string_view key) const;
	[[nodiscard]] Result<> permits(std::uint32_t version) const;
	[[nodiscard]] Result<> keep_unknown(Write &write) const;
	void propose(const Write &write, std::size_t limit_count, consensus::Done done) const;
};

Result<std::optional<Record>> Store::State::get(std::string_view key) const
{
	if (auto record = records->recent().find(key))
		return record;
	return readers->get(key);
}

// A member that met a command which it does not know would end, and again at each start. The level only
// rises: what it permits now it permits when the command is applied.
Result<> Store::State::permits(std::uint32_t version) const
{
	if (version == first_command_version)
		return {};
	const auto record = get(records::key::feature_level);
	if (!record)
		return std::unexpected(record.error());
	const std::uint64_t level =
		*record ? parse_number((*record)->value, UINT32_MAX).value_or(0) : version;
	if (version <= level)
		return {};
	return fail(ErrorKind::invalid_argument,
		    text("write: it needs feature level ", version, ", the cluster is at ", level,
			 ": upgrade the remaining members first"));
}

// What a newer release has added to a record survives that this one edits it. Who edits requires the revision
// that was looked at, so this is the same one.
Result<> Store::State::keep_unknown(Write &write) const
{
	for (Operation &operation : write.operations) {
		const records::Kind *kind = records::kind_of(operation.key);
		if (operation.kind != Operation::Kind::put || !kind || kind->form != records::Form::edited)
			continue;
		const auto before = get(operation.key);
		if (!before)
			return std::unexpected(before.error());
		if (*before)
			operation.value = records::with_unknown((*before)->value, std::move(operation.value));
	}
	return {};
}

Store::Store(std::unique_ptr<State> state) : state_(std::move(state)) {}

Store::~Store() = default;

Result<std::unique_ptr<Store>> Store::open(const Options &options)
{
	Fd locked;
	if (options.vfs.empty()) {
		auto taken = lock_directory(options.directory);
		if (!taken)
			return std::unexpected(taken.error());
		locked = std::move(*taken);
	}
	const std::string log_path = options.directory + "/raft.db";
	const auto log_exists = storage::exists({.path = log_path, .vfs = options.vfs});
	if (!log_exists)
		return std::unexpected(log_exists.error());
	auto state = std::make_unique<State>();
	state->locked = std::move(locked);
	state->now_ms = options.now_ms ? options.now_ms : system_time_ms;
	state->version_of = options.version_of ? options.version_of : version_of;
	auto records =
		Records::open(options, *log_exists, [watchers = &state->watchers](const auto &changes) {
			watchers->tell(changes);
		});
	if (!records)
		return std::unexpected(records.error());
	state->records = std::move(*records);
	state->readers = std::make_unique<Readers>(storage::Options{
		.path = options.directory + "/state.db", .vfs = options.vfs, .read_only = true});

	const consensus::Options engine_options{.log_path = log_path,
						.vfs = options.vfs,
						.fresh = state->records->fresh(),
						.bootstrap = options.bootstrap,
						.self = options.node,
						.adopt = options.adopt,
						.synced = options.synced,
						.limits = options.limits,
						.timing = options.timing,
						.send = options.send,
						.fail_stop =
							options.fail_stop ? options.fail_stop : end_process,
						.free_bytes = options.free_bytes};
	auto engine = options.open_engine ? options.open_engine(engine_options, *state->records)
					  : consensus::open_engine(engine_options, *state->records);
	if (!engine)
		return std::unexpected(engine.error());
	state->engine = std::move(*engine);
	return std::unique_ptr<Store>(new Store(std::move(state)));
}

bool Store::permits(std::uint32_t version) const
{
	return state_->permits(version).has_value();
}

Result<Index> Store::write(Write write)
{
	Answer answer;
	this->write(std::move(write), [&answer](Result<Index> outcome) { answer.give(std::move(outcome)); });
	return answer.await();
}

void Store::write(Write write, consensus::Done done)
{
	if (auto kept = state_->keep_unknown(write); !kept)
		return done(std::unexpected(kept.error()));
	const std::shared_lock lock(state_->interceptor_mutex);
	if (state_->interceptor)
		return state_->interceptor(std::move(write), std::move(done));
	state_->propose(write, operations_limit, std::move(done));
}

void Store::intercept(Interceptor interceptor)
{
	const std::lock_guard lock(state_->interceptor_mutex);
	state_->interceptor = std::move(interceptor);
}

bool Store::is_intercepted() const
{
	const std::shared_lock lock(state_->interceptor_mutex);
	return static_cast<bool>(state_->interceptor);
}

void Store::commit(const Write &write, consensus::Done done)
{
	constexpr std::size_t growth_limit = 8; // operations that an interceptor may make of one
	state_->propose(write, growth_limit * operations_limit, std::move(done));
}

void Store::State::propose(const Write &write, std::size_t limit_count, consensus::Done done) const
{
	const std::uint32_t version = version_of(write);
	if (auto permitted = permits(version); !permitted)
		return done(std::unexpected(permitted.error()));
	auto command = encode(write, now_ms(), version, limit_count);
	if (!command)
		return done(std::unexpected(command.error()));
	engine->propose(std::move(*command), std::move(done));
}

Result<std::optional<Record>> Store::get(std::string_view key) const
{
	return state_->get(key);
}

Result<std::vector<Record>> Store::list(std::string_view prefix) const
{
	return state_->readers->list(prefix);
}

std::shared_ptr<Store::Watch> Store::watch(std::string prefix, Watcher watcher)
{
	return state_->watchers.add(std::move(prefix), std::move(watcher));
}

Result<Index> Store::read_barrier()
{
	return state_->engine->read_barrier();
}

consensus::ConsensusEngine &Store::consensus()
{
	return *state_->engine;
}

Index Store::applied_index() const
{
	return state_->records->totals().applied_index;
}

consensus::Status Store::status() const
{
	return state_->engine->status();
}

Store::Size Store::size() const
{
	const Records::Totals &totals = state_->records->totals();
	return {.log_bytes = state_->engine->status().log_bytes,
		.state_bytes = totals.file_bytes,
		.record_count = totals.record_count};
}

std::uint64_t Store::digest() const
{
	return state_->records->totals().digest;
}

Result<> Store::backup_to(const std::string &path)
{
	SystemFiles files;
	const std::string partial = path + ".partial";
	if (const auto there = storage::exists({.path = path}); !there || *there)
		return fail(ErrorKind::conflict, text("back up: ", path, ": the file exists"));
	if (auto removed = files.remove(partial); !removed) // of an attempt that was interrupted
		return removed;
	auto done = state_->readers->backup_to(partial);
	if (done)
		done = Records::mark_as_copy(partial);
	if (done)
		done = files.rename(partial, path);
	if (done)
		return files.sync_directory(directory_of(path));
	(void)files.remove(partial); // the first error says more
	return done;
}

} // namespace neuwerk::state
