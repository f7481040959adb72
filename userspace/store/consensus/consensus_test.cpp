// The engine with one voter through its door: order, batches, limits, restarts and what it refuses.
#include "store/consensus/consensus.h"
#include "store/consensus/driver.h"
#include "store/consensus/whole_log.h"
#include "base/storage/storage.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <latch>
#include <memory>
#include <thread>
#include <tuple>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

// Remembers what was applied; "refuse" is refused.
class Memory final : public StateMachine {
public:
	std::vector<std::string> commands;
	std::vector<std::size_t> batches;
	int made_durable = 0;
	Index index = 0;
	Term term = 0;
	Configuration members;
	bool broken = false;

	Index applied_index() const override
	{
		return index;
	}
	Term applied_term() const override
	{
		return term;
	}
	Result<std::vector<Result<Index>>> apply(std::span<const Entry> entries) override
	{
		if (broken)
			return fail(ErrorKind::internal, "apply: state.db: disk I/O error");
		std::vector<Result<Index>> outcomes;
		batches.push_back(entries.size());
		for (const Entry &entry : entries) {
			CHECK(entry.index == index + 1);
			index = entry.index;
			term = entry.term;
			if (entry.configuration)
				members = *entry.configuration;
			if (!entry.command.empty())
				commands.emplace_back(entry.command);
			if (entry.command == "refuse")
				outcomes.push_back(fail(ErrorKind::conflict, "refused"));
			else
				outcomes.push_back(entry.index);
		}
		return outcomes;
	}
	Result<> make_durable() override
	{
		made_durable++;
		return {};
	}
	const Configuration &configuration() const override
	{
		return members;
	}
	Result<> bootstrap(const Configuration &configuration) override
	{
		members = configuration;
		if (index == 0)
			index = term = 1;
		return {};
	}
	Result<Image> make_image(const std::string &) override
	{
		return fail(ErrorKind::internal, "image: nobody asks for one");
	}
	Result<Image> examine(const std::string &) const override
	{
		return fail(ErrorKind::internal, "examine: nobody sends one");
	}
	Result<> install(const std::string &) override
	{
		return fail(ErrorKind::internal, "install: nobody sends one");
	}
	Result<> tidy_up(bool) override
	{
		return {};
	}
};

class Bench {
public:
	Bench()
	{
		options.log_path = directory + "/raft.db";
		options.fresh = true;
		options.synced = false; // these tests lose no power
		options.fail_stop = [this](const Error &error) { stopped_by = error.what; };
		options.free_bytes = [this](const std::string &) {
			return is_full ? std::optional<std::uint32_t>(0) : free_bytes.load();
		};
	}
	~Bench()
	{
		engine.reset();
	}
	Bench(const Bench &) = delete;
	Bench &operator=(const Bench &) = delete;

	Result<> start()
	{
		engine.reset();
		auto opened = open_engine(options, memory);
		if (!opened)
			return std::unexpected(opened.error());
		engine = std::move(*opened);
		options.fresh = false;
		return {};
	}
	std::future<Result<Index>> begin(std::string command)
	{
		auto promise = std::make_shared<std::promise<Result<Index>>>();
		auto answer = promise->get_future();
		engine->propose(std::move(command),
				[promise](Result<Index> outcome) { promise->set_value(std::move(outcome)); });
		return answer;
	}
	Result<Index> propose(std::string command)
	{
		return begin(std::move(command)).get();
	}
	template <typename Condition>
	static void await(const Condition &holds)
	{
		while (!holds())
			std::this_thread::yield();
	}
	// Leads a cluster of two, whose other voter is the test. Nothing happens there by itself until the
	// leader misses the other one.
	void lead_a_pair(Duration election = std::chrono::hours(1))
	{
		options.self = 1;
		options.timing.election = election;
		REQUIRE(start());
		REQUIRE(engine->change_members({{MemberChange::Kind::add_voter, 2}}));
		await([this] { return engine->status().configuration.votes(2); });
	}
	// It is in the log here, and only here.
	std::future<Result<Index>> begin_in_log(std::string command)
	{
		const Index last = engine->status().last_index;
		auto answer = begin(std::move(command));
		await([&] { return engine->status().last_index > last; });
		return answer;
	}
	void hear(Message message) const
	{
		message.from = 2;
		message.to = 1;
		engine->receive(std::move(message), "");
	}
	// Keeps the engine's thread busy meanwhile.
	void while_busy(const std::function<void()> &action)
	{
		std::latch is_busy(1), done(1);
		engine->propose("busy", [&](const auto &) {
			is_busy.count_down();
			done.wait();
		});
		is_busy.wait();
		action();
		done.count_down();
		REQUIRE(propose("free again"));
	}
	// As if state.db were an older one.
	void lose_memory(std::pair<Index, Term> applied)
	{
		const Configuration members = memory.members;
		memory = Memory();
		memory.members = members;
		std::tie(memory.index, memory.term) = applied;
	}
	void change_log(std::string_view sql) const
	{
		auto database = storage::Database::open({.path = options.log_path});
		REQUIRE(database);
		REQUIRE(database->execute(sql));
	}
	// The error of a start that must fail with corrupt and name the file.
	std::string refusal()
	{
		const auto started = start();
		REQUIRE_FALSE(started);
		CHECK(started.error().kind == ErrorKind::corrupt);
		CHECK(started.error().what.find(options.log_path) != std::string::npos);
		return started.error().what;
	}

	const TemporaryDirectory temporary; // goes last
	const std::string &directory = temporary.path();
	Options options;
	std::atomic<std::optional<std::uint32_t>> free_bytes;
	std::atomic<bool> is_full = false; // while the engine runs
	std::string stopped_by;
	Memory memory;
	std::unique_ptr<ConsensusEngine> engine;
};

} // namespace

TEST_CASE("commands are applied in order, and each start is a term of its own")
{
	Bench bench;
	REQUIRE(bench.start());
	CHECK(bench.memory.made_durable == 1); // before the first entry
	CHECK(*bench.propose("one") == 3);     // behind the beginning and the no-op
	CHECK(*bench.propose("two") == 4);
	CHECK(bench.propose("refuse").error().kind == ErrorKind::conflict);
	CHECK(bench.engine->status().term == 2);
	CHECK(bench.engine->status().commit_index == 5);
	CHECK(*bench.engine->read_barrier() == 5);

	REQUIRE(bench.start());
	CHECK(bench.engine->status().term == 3);
	CHECK(*bench.propose("three") == 7);
	CHECK(bench.memory.commands == std::vector<std::string>{"one", "two", "refuse", "three"});
}

TEST_CASE("a state machine that is behind gets exactly the entries that it lacks, in bounded batches")
{
	Bench bench;
	bench.options.limits.turn_commands = 4;
	REQUIRE(bench.start());
	for (int i = 0; i < 10; i++)
		REQUIRE(bench.propose("command " + std::to_string(i)));
	bench.engine->stop();      // before its memory goes
	bench.lose_memory({4, 2}); // the no-op and two commands
	REQUIRE(bench.start());
	CHECK(bench.memory.commands.size() == 8);
	CHECK(bench.memory.commands.front() == "command 2");
	CHECK(std::ranges::all_of(bench.memory.batches, [](std::size_t batch) { return batch <= 4; }));
}

TEST_CASE("what waits is taken together, up to the limits of a turn")
{
	Bench bench;
	bench.options.limits.turn_commands = 4;
	bench.options.limits.turn_bytes = 100;
	REQUIRE(bench.start());
	bench.memory.batches.clear();
	std::latch queued(1);
	std::atomic<int> answers = 0;
	bench.engine->propose("first", [&](const auto &) { queued.wait(); });
	for (const std::size_t bytes : {10, 10, 10, 10, 10, 95, 500, 10})
		bench.engine->propose(std::string(bytes, 'c'), [&](const auto &) { answers++; });
	queued.count_down();
	bench.engine->stop(); // finishes what is queued
	CHECK(answers == 8);
	// The first may have been joined by those that were quick enough.
	CHECK(bench.memory.batches.size() >= 5);
	for (const std::size_t batch : bench.memory.batches)
		CHECK(batch <= 4);
	CHECK(bench.memory.commands.size() == 9);
	CHECK(bench.propose("late").error().kind == ErrorKind::unavailable);
}

TEST_CASE("a full queue and a command that is too large are refused at once")
{
	Bench bench;
	bench.options.limits.queue_commands = 3;
	bench.options.limits.command_bytes = 100;
	REQUIRE(bench.start());
	CHECK(bench.propose(std::string(101, 'c')).error().kind == ErrorKind::invalid_argument);
	std::latch under_way(1), released(1);
	bench.engine->propose("first", [&](const auto &) {
		under_way.count_down();
		released.wait();
	});
	under_way.wait();
	for (int i = 0; i < 3; i++)
		bench.engine->propose("waits", [](const auto &) {});
	const auto refused = bench.propose("one too many");
	CHECK(refused.error().kind == ErrorKind::resource_exhausted);
	released.count_down();
	bench.engine->stop();
	CHECK(bench.memory.commands.size() == 4);
}

TEST_CASE("what peers send waits up to a number of bytes; a single larger message waits alone")
{
	Bench bench;
	bench.options.limits.queue_message_bytes = 10'000;
	REQUIRE(bench.start());
	// The image that came with a message goes at once when that is dropped.
	const auto waits = [&bench](std::size_t bytes) {
		const std::string path = bench.directory + "/arrived";
		std::ofstream(path) << "image";
		Message message{.kind = MessageKind::append, .from = 2, .term = 1};
		message.entries.push_back({.term = 1, .index = 1, .data = std::string(bytes, 'e')});
		bench.engine->receive(std::move(message), path);
		return std::filesystem::exists(path);
	};
	for (int round = 0; round < 2; round++) {
		bench.while_busy([&] {
			CHECK(waits(20'000));
			CHECK_FALSE(waits(1));
		});
		bench.while_busy([&] {
			CHECK(waits(4'000));
			CHECK(waits(4'000));
			CHECK_FALSE(waits(4'000));
		});
	}
}

TEST_CASE("a node that stops waits for the writes that are under way: the next leader commits them")
{
	Bench bench;
	bench.options.timing.stop = std::chrono::hours(1);
	bench.lead_a_pair();
	auto answer = bench.begin_in_log("under way");
	const Status led = bench.engine->status();
	auto stopped = std::async(std::launch::async, [&bench] { bench.engine->stop(); });
	bench.hear({.kind = MessageKind::heartbeat_response, .term = led.term + 1}); // there was an election
	Bench::await([&] {
		return bench.engine->status().detail.find("the store is stopping") != std::string::npos;
	});
	bench.hear({.kind = MessageKind::append,
		    .term = led.term + 1,
		    .log_term = led.term,
		    .index = led.last_index,
		    .commit = led.last_index});
	const auto written = answer.get();
	CHECK_MESSAGE(written, (written ? "" : written.error().what));
	stopped.get();
}

TEST_CASE("who stops without an answer says which writes may still take effect, and which surely do not")
{
	Bench bench;
	bench.options.timing.stop = {};
	bench.lead_a_pair();
	auto logged = bench.begin_in_log("logged");
	const consensus::Term term = bench.engine->status().term;
	REQUIRE(bench.engine->transfer_leadership(2));
	auto queued = bench.begin("queued"); // for the next leader, whom nobody will know
	bench.hear({.kind = MessageKind::heartbeat_response, .term = term + 1});
	bench.engine->stop();
	const auto of_logged = logged.get(), of_queued = queued.get();
	REQUIRE_FALSE(of_logged);
	CHECK(of_logged.error().what.find("may still take effect") != std::string::npos);
	REQUIRE_FALSE(of_queued);
	CHECK(of_queued.error().what.find("try again after the restart") != std::string::npos);
}

TEST_CASE("what a deposed leader had been given and the next one has not is refused as soon as that is known")
{
	Bench bench;
	bench.options.timing.answer = std::chrono::hours(1);
	bench.lead_a_pair();
	auto answer = bench.begin_in_log("given up, and repeated elsewhere");
	const Status led = bench.engine->status();
	bench.hear({.kind = MessageKind::append,
		    .term = led.term + 1,
		    .log_term = led.term,
		    .index = led.last_index - 1,
		    .commit = led.last_index,
		    .entries = {{.term = led.term + 1, .index = led.last_index, .data = {}}}});
	const auto refused = answer.get();
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::unavailable);
	bench.engine->stop();
	CHECK(std::ranges::count(bench.memory.commands, "given up, and repeated elsewhere") == 0);
}

TEST_CASE("a leader that hears nobody answers long before the time of a write is over")
{
	Bench bench;
	bench.options.timing.answer = std::chrono::hours(1);
	bench.options.timing.heartbeat = std::chrono::milliseconds(10);
	bench.lead_a_pair(std::chrono::milliseconds(20));
	const auto refused = bench.propose("alone");
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::unavailable);
	CHECK_FALSE(bench.engine->read_barrier());
}

TEST_CASE("a full disk gives the office away first; what is in the log already is committed and answered")
{
	Bench bench;
	bench.options.timing.answer = std::chrono::hours(1);
	bench.lead_a_pair();
	auto logged = bench.begin_in_log("logged");
	const Status led = bench.engine->status();
	bench.is_full = true;
	auto queued = bench.begin("queued");
	Bench::await([&] { return bench.engine->status().transferee == 2; });
	for (int turn = 0; turn < 3; turn++)
		REQUIRE(bench.engine->make_durable()); // by the engine's thread
	CHECK(queued.wait_for(std::chrono::seconds(0)) == std::future_status::timeout);
	bench.hear({.kind = MessageKind::append,
		    .term = led.term + 1,
		    .log_term = led.term,
		    .index = led.last_index,
		    .commit = led.last_index + 1,
		    .entries = {{.term = led.term + 1, .index = led.last_index + 1, .data = {}}}});
	CHECK(logged.get());
	const auto refused = queued.get();
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::resource_exhausted);
	CHECK(bench.engine->status().last_index == led.last_index);
}

TEST_CASE("the log is compacted behind the applied index, after the state machine was made durable")
{
	Bench bench;
	bench.options.limits.trailing_entries = 10;
	bench.options.limits.compact_entries = 20;
	REQUIRE(bench.start());
	for (int i = 0; i < 200; i++)
		REQUIRE(bench.propose("command"));
	CHECK(bench.memory.made_durable > 5);
	bench.engine.reset();
	{
		auto log = storage::Database::open({.path = bench.options.log_path});
		auto rows = log->prepare("SELECT count(*), max(idx) FROM log");
		REQUIRE(*rows->step());
		CHECK(rows->integer(0) < 35);
		CHECK(rows->integer(1) == 202);
	}
	REQUIRE(bench.start());
	bench.engine->stop();
	bench.lose_memory({1, 1}); // too old for what is left of the log
	CHECK(bench.refusal().find("but state.db needs 2") != std::string::npos);
}

TEST_CASE("a log of large commands is compacted by its bytes")
{
	Bench bench;
	bench.options.limits.log_bytes_max = 100'000;
	REQUIRE(bench.start());
	for (int i = 0; i < 100; i++)
		REQUIRE(bench.propose(std::string(10'000, 'c')));
	bench.engine.reset();
	auto log = storage::Database::open({.path = bench.options.log_path});
	auto rows = log->prepare("SELECT sum(length(data)) FROM log");
	REQUIRE(*rows->step());
	CHECK(rows->integer(0) < 300'000);
}

TEST_CASE("a log that does not fit itself or the state machine is refused, and the error says where")
{
	const struct {
		const char *what, *sql, *error;
	} damages[] = {
		{"a row is gone", "DELETE FROM log WHERE idx = 4", "entry 4 is missing"},
		{"the last row is gone", "DELETE FROM log WHERE idx = 6",
		 "it ends with entry 5 and not with 6"},
		{"the first row is gone", "DELETE FROM log WHERE idx = 2", "it begins with entry 3"},
		{"a command was changed", "UPDATE log SET data = 'other' WHERE idx = 4",
		 "the checksum of entry 4"},
		{"the term was changed", "UPDATE meta SET term = 7", "the checksum of term and vote"},
		{"there is no term", "DELETE FROM meta", "term and vote is missing"},
		{"a table is gone", "DROP TABLE log", "no such table"},
	};
	for (const auto &damage : damages) {
		CAPTURE(damage.what);
		Bench bench;
		REQUIRE(bench.start());
		for (int i = 0; i < 4; i++)
			REQUIRE(bench.propose("command"));
		bench.engine.reset();
		bench.change_log(damage.sql);
		CHECK(bench.refusal().find(damage.error) != std::string::npos);
	}
	Bench bench;
	REQUIRE(bench.start());
	bench.engine.reset();
	bench.memory.index = 9;
	CHECK(bench.refusal().find("but state.db has applied 9") != std::string::npos);
	bench.memory.index = 2;
	bench.memory.term = 3;
	CHECK(bench.refusal().find("applied one of term 3") != std::string::npos);
	bench.memory.term = 2;
	bench.options.fresh = true;
	CHECK(bench.refusal().find("move raft.db away") != std::string::npos);
	bench.options.fresh = false;
	std::filesystem::remove(bench.options.log_path);
	CHECK(bench.refusal().find("the file is missing") != std::string::npos);
}

TEST_CASE("a log of a newer format is left alone")
{
	Bench bench;
	REQUIRE(bench.start());
	bench.engine.reset();
	bench.change_log("PRAGMA user_version = 3");
	const auto started = bench.start();
	REQUIRE_FALSE(started);
	CHECK(started.error().what.find("newer neuwerkd") != std::string::npos);
}

TEST_CASE("a state machine that cannot be written stops the process, and nobody gets a success")
{
	Bench bench;
	REQUIRE(bench.start());
	bench.memory.broken = true;
	CHECK(bench.propose("command").error().kind == ErrorKind::unavailable);
	CHECK(bench.stopped_by == "apply: state.db: disk I/O error");
	CHECK(bench.propose("command").error().kind == ErrorKind::unavailable);
	CHECK_FALSE(bench.engine->status().accepts_writes);
	CHECK_FALSE(bench.engine->read_barrier());
}

TEST_CASE("a nearly full disk is said and nothing is proposed; a new log still knows its term")
{
	Bench bench;
	bench.free_bytes = 1;
	REQUIRE(bench.start());
	CHECK(bench.propose("command").error().kind == ErrorKind::resource_exhausted);
	CHECK(bench.engine->status().last_index == 1);
	bench.free_bytes = std::nullopt;
	CHECK(*bench.propose("command") == 3);
	CHECK(bench.engine->status().term == 2);
}

TEST_CASE("a restored state machine gets a log that begins behind it")
{
	Bench bench;
	bench.memory.index = 41;
	bench.memory.term = 5;
	REQUIRE(bench.start());
	CHECK(*bench.propose("command") == 43);
	CHECK(bench.engine->status().term == 6);
	REQUIRE(bench.start());
	CHECK(bench.engine->status().term == 7);
}

TEST_CASE("a log whose majority is gone is applied to its end, agreed on or not")
{
	Bench bench;
	{
		auto log = LogFile::open(bench.options, {1, 1});
		REQUIRE(log);
		const std::vector<LogEntry> entries{
			{.term = 2, .index = 2, .data = {}},
			{.term = 2, .index = 3, .data = encode_proposal({}, "agreed")},
			{.term = 2,
			 .index = 4,
			 .kind = EntryKind::configuration,
			 .data = std::string(40, 'c')},
			{.term = 3, .index = 5, .data = encode_proposal({}, "logged")}};
		REQUIRE(log->write({.term = 3, .commit = 3}, entries));
	}
	bench.options.fresh = false;
	Memory machine;
	machine.index = machine.term = 1;
	const auto end = apply_whole_log(bench.options, machine);
	REQUIRE_MESSAGE(end, (end ? "" : end.error().what));
	CHECK(std::pair(end->index, end->term) == std::pair(Index{5}, Term{3}));
	CHECK(machine.commands == std::vector<std::string>{"agreed", "logged"});
}
