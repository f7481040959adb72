// SQLite behind our door: values come back as they went in, and each failure has its kind and names the file.
#include "base/storage/storage.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>

using namespace neuwerk;
using namespace neuwerk::storage;
using namespace std::string_view_literals;

namespace {

Database open_table(const Options &options)
{
	auto database = Database::open(options);
	REQUIRE(database);
	REQUIRE(database->execute("CREATE TABLE IF NOT EXISTS t(k INTEGER PRIMARY KEY, v BLOB)"));
	return std::move(*database);
}

Result<> insert(Database &database, std::int64_t key, std::string_view value)
{
	auto statement = database.prepare("INSERT INTO t VALUES(?1, ?2)");
	return statement ? statement->bind(1, key).bind(2, value).run() : std::unexpected(statement.error());
}

std::int64_t count(Database &database)
{
	auto statement = database.prepare("SELECT count(*) FROM t");
	REQUIRE(statement);
	REQUIRE(*statement->step());
	return statement->integer(0);
}

} // namespace

TEST_CASE("blobs, texts, numbers and nothing come back as they were bound")
{
	const TemporaryDirectory directory;
	auto database = open_table({.path = directory / "a.db"});
	auto write = database.prepare("INSERT INTO t VALUES(?1, ?2)");
	REQUIRE(write);
	REQUIRE(write->bind(1, 1).bind(2, "a\0b"sv).run());
	REQUIRE(write->bind(1, 2).bind(2, std::string_view()).run());
	REQUIRE(write->bind(1, 3).bind_null(2).run());
	REQUIRE(write->bind(1, 4).bind_text(2, "text").run());
	REQUIRE(write->bind(1, 5).bind(2, std::int64_t{-7}).run());

	auto read = database.prepare("SELECT v FROM t ORDER BY k");
	REQUIRE(read);
	for (int round = 0; round < 2; round++) {
		REQUIRE(*read->step());
		CHECK(read->bytes(0) == "a\0b"sv);
		REQUIRE(*read->step());
		CHECK_FALSE(read->is_null(0));
		CHECK(read->bytes(0).empty());
		REQUIRE(*read->step());
		CHECK(read->is_null(0));
		REQUIRE(*read->step());
		CHECK(read->bytes(0) == "text");
		REQUIRE(*read->step());
		CHECK(read->integer(0) == -7);
		CHECK_FALSE(*read->step()); // the end resets: the second round starts from the front
	}
}

TEST_CASE("what is rolled back is gone, what is committed stays")
{
	const TemporaryDirectory directory;
	const Options options{.path = directory / "a.db"};
	{
		auto database = open_table(options);
		REQUIRE(database.begin());
		REQUIRE(insert(database, 1, "kept"));
		REQUIRE(database.commit());
		REQUIRE(database.begin());
		REQUIRE(insert(database, 2, "dropped"));
		database.rollback();
		database.rollback(); // harmless
	}
	auto again = open_table(options);
	CHECK(count(again) == 1);
}

TEST_CASE("a new database and its WAL are readable by the owner only")
{
	const TemporaryDirectory directory;
	auto database = open_table({.path = directory / "a.db"});
	for (const char *name : {"a.db", "a.db-wal", "a.db-shm"}) {
		CAPTURE(name);
		struct stat status {};
		REQUIRE(stat((directory / name).c_str(), &status) == 0);
		CHECK((status.st_mode & 0777) == 0600);
	}
}

TEST_CASE("what is no database is corrupt, and the error names the file")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "a.db";
	std::ofstream(path) << std::string(8192, 'x');
	const auto database = Database::open({.path = path});
	REQUIRE_FALSE(database);
	CHECK(database.error().kind == ErrorKind::corrupt);
	CHECK(database.error().what.find(path) != std::string::npos);
}

TEST_CASE("damage inside a page is found by check")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "a.db";
	{
		auto database = open_table({.path = path});
		REQUIRE(database.begin());
		for (int key = 0; key < 2000; key++)
			REQUIRE(insert(database, key, "some value that fills pages"));
		REQUIRE(database.commit());
		CHECK(database.check());
	}
	std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
	file.seekp(3 * 4096); // the header of a page of the table
	file << std::string(64, '\x7f');
	file.close();

	auto database = Database::open({.path = path});
	const auto found = database ? database->check() : std::unexpected(database.error());
	REQUIRE_FALSE(found);
	CHECK(found.error().kind == ErrorKind::corrupt);
	CHECK(found.error().what.find(path) != std::string::npos);
}

TEST_CASE("a missing directory and wrong SQL are told apart, each with the file and SQLite's words")
{
	const TemporaryDirectory directory;
	const auto nowhere = Database::open({.path = directory / "no/a.db"});
	REQUIRE_FALSE(nowhere);
	CHECK(nowhere.error().kind == ErrorKind::not_found);

	auto database = open_table({.path = directory / "a.db"});
	const auto wrong = database.prepare("SELECT x FROM absent");
	REQUIRE_FALSE(wrong);
	CHECK(wrong.error().kind == ErrorKind::internal);
	CHECK(wrong.error().what.find("no such table") != std::string::npos);
	CHECK(wrong.error().what.find("a.db") != std::string::npos);
}

TEST_CASE("a file that is held exclusively is unavailable to everybody else")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "a.db";
	auto holder = open_table({.path = path, .exclusive = true});
	REQUIRE(insert(holder, 1, "mine"));
	const auto other = Database::open({.path = path, .exclusive = true});
	REQUIRE_FALSE(other);
	CHECK(other.error().kind == ErrorKind::unavailable);
}

TEST_CASE("a reader sees what was committed and is not held up by a writer inside a transaction")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "a.db";
	auto writer = open_table({.path = path});
	auto reader = Database::open({.path = path, .read_only = true});
	REQUIRE(reader);
	REQUIRE(insert(writer, 1, "one"));
	REQUIRE(writer.begin());
	REQUIRE(insert(writer, 2, "two"));
	CHECK(count(*reader) == 1);
	REQUIRE(writer.commit());
	CHECK(count(*reader) == 2);
	CHECK_FALSE(reader->execute("INSERT INTO t VALUES(3, 'x')"));
}

TEST_CASE("a checkpoint moves the pages that the WAL has collected")
{
	const TemporaryDirectory directory;
	auto database = open_table({.path = directory / "a.db",
				    .durability = Durability::checkpoints,
				    .auto_checkpoint_pages = 0});
	for (int key = 0; key < 2000; key++)
		REQUIRE(insert(database, key, "value"));
	CHECK(database.wal_pages() > 2000);
	const auto before = std::filesystem::file_size(directory / "a.db");
	REQUIRE(database.checkpoint());
	CHECK(database.wal_pages() == 0);
	CHECK(std::filesystem::file_size(directory / "a.db") > before);
	CHECK(database.file_bytes() > std::filesystem::file_size(directory / "a.db"));
}

TEST_CASE("a backup is one complete file of its own, and never overwrites")
{
	const TemporaryDirectory directory;
	auto database = open_table({.path = directory / "a.db"});
	REQUIRE(insert(database, 1, "one"));
	const std::string path = directory / "copy.db";
	REQUIRE(database.backup_to(path));
	CHECK(std::filesystem::exists(path));
	CHECK_FALSE(std::filesystem::exists(path + "-wal"));
	CHECK(database.backup_to(path).error().kind == ErrorKind::conflict);

	auto copy = Database::open({.path = path});
	REQUIRE(copy);
	CHECK(count(*copy) == 1);
}

TEST_CASE("a WAL that is written once more is the same WAL")
{
	const TemporaryDirectory directory;
	const Options options{.path = directory / "a.db", .auto_checkpoint_pages = 0};
	REQUIRE(rewrite_wal(options)); // there is none yet
	auto database = open_table(options);
	REQUIRE(insert(database, 1, std::string(3'000'000, 'v')));
	const Options copy{.path = directory / "b.db"};
	std::filesystem::copy(options.path, copy.path);
	std::filesystem::copy(options.path + "-wal", copy.path + "-wal");
	REQUIRE(std::filesystem::file_size(copy.path + "-wal") > 3'000'000);
	REQUIRE(rewrite_wal(copy));
	auto rewritten = open_table(copy);
	auto value = rewritten.prepare("SELECT v FROM t");
	REQUIRE(*value->step());
	CHECK(value->bytes(0) == std::string(3'000'000, 'v'));
}

TEST_CASE("room for the WAL is taken from the disk in advance, and the file stays as long as it is")
{
	const TemporaryDirectory directory;
	auto database = open_table({.path = directory / "a.db", .auto_checkpoint_pages = 0});
	const std::string wal = directory / "a.db-wal";
	const auto size = std::filesystem::file_size(wal);
	database.reserve_wal(1 << 20);
	struct stat status {};
	REQUIRE(stat(wal.c_str(), &status) == 0);
	CHECK(status.st_blocks * 512 >= 1 << 20);
	CHECK(std::filesystem::file_size(wal) == size);
	REQUIRE(insert(database, 1, "one"));
	REQUIRE(database.checkpoint());
	CHECK(count(database) == 1);
}

TEST_CASE("an empty file exists, an absent one does not")
{
	const TemporaryDirectory directory;
	CHECK_FALSE(*exists({.path = directory / "a.db"}));
	std::ofstream(directory / "a.db").flush();
	CHECK(*exists({.path = directory / "a.db"}));
}

TEST_CASE("what is set aside tells when, keeps its commits and gives way to a new file")
{
	const TemporaryDirectory directory;
	const std::string path = directory / "a.db";
	{
		auto database = open_table({.path = path});
		REQUIRE(insert(database, 1, "kept"));
		std::filesystem::copy_file(path + "-wal", directory / "wal"); // as a crash leaves it
	}
	std::filesystem::rename(directory / "wal", path + "-wal");
	const auto aside = set_aside(path, 1'700'000'000'999);
	REQUIRE(aside);
	CHECK(*aside == path + ".aside-20231114T221320Z");
	CHECK_FALSE(std::filesystem::exists(path + "-wal"));
	{
		auto old = open_table({.path = *aside}), fresh = open_table({.path = path});
		CHECK(count(old) == 1);
		CHECK(count(fresh) == 0);
	}
	CHECK(*set_aside(path, 1'700'000'000'000) == *aside + "-2");
}

TEST_CASE("whoever opens a file and closes it leaves no descriptor open, and no index beside a copy")
{
	const TemporaryDirectory directory;
	const std::string live = directory.path() + "/live.db", copy = directory.path() + "/copy.db";
	const auto descriptor_count = [] {
		return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
	};
	const auto before = descriptor_count();
	CHECK(Database::open({.path = live}));
	REQUIRE(Database::open({.path = live})->backup_to(copy));
	CHECK(Database::open({.path = live, .read_only = true}));
	CHECK(Database::open({.path = copy, .read_only = true})->check());
	CHECK(descriptor_count() == before);
	CHECK_FALSE(std::filesystem::exists(copy + "-shm"));
}
