// raft.db as Raft needs it: what is written stands after a restart, and what Raft forbids is refused.
#include "store/consensus/log_file.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

class Bench {
public:
	Bench()
	{
		options.log_path = directory + "/raft.db";
		options.fresh = true;
		options.synced = false;
		options.self = 7;
		open();
	}
	Bench(const Bench &) = delete;
	Bench &operator=(const Bench &) = delete;

	void open(Applied applied = {1, 1})
	{
		log.reset();
		auto opened = LogFile::open(options, applied);
		REQUIRE_MESSAGE(opened, (opened ? "" : opened.error().what));
		log.emplace(std::move(*opened));
		options.fresh = false;
	}
	void write(HardState hard, const std::vector<LogEntry> &entries)
	{
		const auto written = log->write(hard, entries);
		REQUIRE_MESSAGE(written, (written ? "" : written.error().what));
	}
	std::string refusal(HardState hard, const std::vector<LogEntry> &entries)
	{
		const auto written = log->write(hard, entries);
		REQUIRE_FALSE(written);
		CHECK(written.error().kind == ErrorKind::internal);
		return written.error().what;
	}
	std::vector<LogEntry> entries(Index from, Index until, std::uint64_t bytes_max = 1 << 20)
	{
		std::vector<LogEntry> found;
		REQUIRE(log->read(from, until, bytes_max,
				  [&](LogEntry entry) { found.push_back(std::move(entry)); }));
		return found;
	}

	const TemporaryDirectory temporary; // goes last
	const std::string &directory = temporary.path();
	Options options;
	std::optional<LogFile> log;
};

LogEntry entry(Term term, Index index, std::string data = "d")
{
	return {term, index, EntryKind::command, std::move(data)};
}

} // namespace

TEST_CASE("term, vote, commit index and entries of one write are there after a restart, kinds too")
{
	Bench bench;
	const LogEntry change{2, 3, EntryKind::configuration, "c"};
	bench.write({2, 9, 2}, {entry(2, 2), change});
	bench.open({2, 2});
	CHECK(bench.log->hard_state() == HardState{2, 9, 2});
	CHECK(bench.log->self() == 7);
	CHECK(bench.log->last_index() == 3);
	CHECK(bench.entries(2, 4) == std::vector<LogEntry>{entry(2, 2), change});
	CHECK(bench.entries(2, 4, 1).size() == 1);
	CHECK(bench.log->term_of(1) == Term{1});
	CHECK_FALSE(bench.log->term_of(4));
}

TEST_CASE("entries of a new leader replace what was never committed, on disk too")
{
	Bench bench;
	bench.write({2, 9, 2}, {entry(2, 2), entry(2, 3), entry(2, 4), entry(2, 5)});
	bench.write({3, 0, 2}, {entry(3, 3, "new")});
	CHECK(bench.log->last_index() == 3);
	bench.open({2, 2});
	CHECK(bench.log->last_index() == 3);
	CHECK(bench.entries(2, 9) == std::vector<LogEntry>{entry(2, 2), entry(3, 3, "new")});
	CHECK(bench.log->term_of(3) == Term{3});
}

TEST_CASE("what Raft forbids is refused and changes nothing")
{
	Bench bench;
	bench.write({3, 9, 2}, {entry(2, 2), entry(3, 3)});
	CHECK(bench.refusal({2, 9, 2}, {}).find("term 2 after 3") != std::string::npos);
	CHECK(bench.refusal({3, 8, 2}, {}).find("a vote for 8 after one for 9") != std::string::npos);
	CHECK(bench.refusal({3, 9, 1}, {}).find("commit index 1 after 2") != std::string::npos);
	CHECK(bench.refusal({3, 9, 9}, {}).find("the log ends with 3") != std::string::npos);
	CHECK(bench.refusal({3, 9, 2}, {entry(3, 5)}).find("behind") != std::string::npos);
	CHECK(bench.refusal({3, 9, 2}, {entry(3, 2)}).find("instead of a committed one") !=
	      std::string::npos);
	CHECK(bench.refusal({3, 9, 2}, {entry(3, 4), entry(3, 6)}).find("in the place of") !=
	      std::string::npos);
	CHECK(bench.log->last_index() == 3);
	CHECK(bench.log->hard_state() == HardState{3, 9, 2});
}

TEST_CASE("after an installation the log begins behind the image; a crash in the middle is completed")
{
	for (const bool crashes : {false, true}) {
		CAPTURE(crashes);
		Bench bench;
		bench.write({2, 9, 2}, {entry(2, 2), entry(2, 3)});
		REQUIRE(bench.log->begin_install({4, 0, 2}, {50, 3}));
		if (!crashes)
			REQUIRE(bench.log->end_install());
		bench.open({50, 3}); // the machine is the image
		CHECK(bench.log->first_index() == 51);
		CHECK(bench.log->last_index() == 50);
		CHECK(bench.log->hard_state() == HardState{4, 0, 50});
		CHECK(bench.log->term_of(50) == Term{3});
		bench.write({4, 0, 50}, {entry(4, 51)});
		bench.open({51, 4});
	}
}

TEST_CASE("an installation that the machine never saw leaves the log as it was")
{
	Bench bench;
	bench.write({2, 9, 2}, {entry(2, 2), entry(2, 3)});
	REQUIRE(bench.log->begin_install({4, 0, 2}, {50, 3}));
	bench.open({2, 2});
	CHECK(bench.log->last_index() == 3);
	CHECK(bench.log->hard_state() == HardState{4, 0, 2});
	bench.write({4, 0, 3}, {entry(4, 4)}); // and the intention is forgotten
	bench.log.reset();
	CHECK_FALSE(LogFile::open(bench.options, {50, 3}));
}

TEST_CASE("compaction keeps the term before the first entry, and rows go with later writes")
{
	Bench bench;
	for (Index i = 2; i < 100; i++)
		bench.write({2, 9, i - 1}, {entry(2, i)});
	bench.log->compact(90);
	CHECK(bench.log->first_index() == 90);
	CHECK(bench.log->term_of(89) == Term{2});
	CHECK_FALSE(bench.log->term_of(88));
	for (Index i = 100; i < 104; i++)
		bench.write({2, 9, i - 1}, {entry(2, i)});
	bench.open({98, 2});
	CHECK(bench.log->first_index() == 90);
	CHECK(bench.log->term_of(89) == Term{2});
	CHECK(bench.entries(90, 104).size() == 14);
}

TEST_CASE("a log belongs to one node")
{
	Bench bench;
	bench.log.reset();
	bench.options.self = 8;
	const auto opened = LogFile::open(bench.options, {1, 1});
	REQUIRE_FALSE(opened);
	CHECK(opened.error().kind == ErrorKind::conflict);
	CHECK(opened.error().what.find("raft id 7") != std::string::npos);
	bench.options.adopt = true; // unless it is told that it goes on under another id
	bench.open();
	CHECK(bench.log->self() == 8);
	bench.options.adopt = false;
	bench.open();
	CHECK(bench.log->self() == 8);
}
