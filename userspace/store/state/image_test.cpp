// state.db as an image: made of a machine that goes on, installed over another, and what the watchers hear.
#include "store/state/records.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include "neuwerk/v1/state.pb.h"
#include "store/state/command.h"

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::state;

namespace {

class Bench {
public:
	Bench()
	{
		open(false);
	}
	~Bench()
	{
		records.reset();
	}
	Bench(const Bench &) = delete;
	Bench &operator=(const Bench &) = delete;

	void open(bool log_exists)
	{
		records.reset();
		auto opened =
			Records::open({.directory = directory}, log_exists, [this](const auto &changes) {
				for (const Change &change : changes)
					heard.push_back(change.key + "=" + change.value.value_or("gone"));
			});
		REQUIRE_MESSAGE(opened, (opened ? "" : opened.error().what));
		records = std::move(*opened);
	}
	void begin()
	{
		REQUIRE(records->bootstrap({.voters = {7}}));
		REQUIRE(records->make_durable());
	}
	void apply(const Write &write)
	{
		const std::string command = encode(write, 1'000, version_of(write)).value();
		const consensus::Entry entry{records->applied_index() + 1, 2, command};
		REQUIRE(records->apply({&entry, 1}));
	}
	[[nodiscard]] std::uint64_t digest() const
	{
		return records->totals().digest;
	}

	const TemporaryDirectory temporary; // goes last
	const std::string &directory = temporary.path();
	std::unique_ptr<Records> records;
	std::vector<std::string> heard;
};

} // namespace

TEST_CASE("a machine becomes an image, with its configuration, also after a restart")
{
	Bench from, to;
	from.begin();
	from.apply({{put("a", "1"), put("b", std::string(100'000, 'x'))}, "anna"});
	from.apply({{put("a", "2")}, "anna"});
	const consensus::Entry change{from.records->applied_index() + 1, 2, {}, nullptr};
	consensus::Configuration members{.voters = {7, 8}};
	consensus::Entry joined = change;
	joined.configuration = &members;
	REQUIRE(from.records->apply({&joined, 1}));

	const std::string path = to.directory + "/image.db";
	const auto image = from.records->make_image(path);
	REQUIRE_MESSAGE(image, (image ? "" : image.error().what));
	CHECK(image->index == 4);
	CHECK(image->configuration == members);
	CHECK(image->bytes == std::filesystem::file_size(path));
	const auto examined = to.records->examine(path);
	REQUIRE(examined);
	CHECK(examined->index == 4);
	CHECK(examined->term == 2);
	CHECK(examined->configuration == members);
	CHECK(to.records->applied_index() == 0);
	from.apply({{erase("a")}, "anna"}); // the image does not follow

	REQUIRE(to.records->install(path));
	CHECK(to.records->applied_index() == 4);
	CHECK(to.records->applied_term() == 2);
	CHECK(to.records->configuration() == members);
	CHECK_FALSE(to.records->fresh());
	CHECK(to.heard == std::vector<std::string>{"a=2", "b=" + std::string(100'000, 'x')});
	to.open(true);
	CHECK(to.records->configuration() == members);
	to.apply({{erase("a")}, "anna"});
	CHECK(to.digest() == from.digest());
	// What the first release asks of an image.
	CHECK(storage::Database::open({.path = path, .read_only = true})
		      ->prepare("SELECT idx, id, time_ms, refusal, what, crc FROM request"));
}

TEST_CASE("what an image lacks is erased, and the watchers hear only of what differs")
{
	Bench from, to;
	from.begin();
	from.apply({{put("same", "1")}, ""});
	const std::string first = from.directory + "/first.db", second = from.directory + "/second.db";
	REQUIRE(from.records->make_image(first));
	REQUIRE(to.records->install(first));
	to.apply({{put("only here", "1")}, ""});
	from.apply({{put("new", "1")}, ""});
	REQUIRE(from.records->make_image(second));
	to.heard.clear();
	REQUIRE(to.records->install(second));
	CHECK(to.heard == std::vector<std::string>{"only here=gone", "new=1"});
	CHECK(to.digest() == from.digest());
}

TEST_CASE("a damaged image is refused and nothing is changed")
{
	Bench from, to;
	from.begin();
	from.apply({{put("a", "1")}, ""});
	const std::string path = from.directory + "/image.db";
	REQUIRE(from.records->make_image(path));
	{
		auto database = storage::Database::open({.path = path});
		REQUIRE(database->execute("UPDATE kv SET value = 'other'"));
	}
	to.begin();
	const auto before = to.digest();
	CHECK(to.records->examine(path).error().kind == ErrorKind::corrupt);
	const auto installed = to.records->install(path);
	REQUIRE_FALSE(installed);
	CHECK(installed.error().kind == ErrorKind::corrupt);
	CHECK(to.digest() == before);
	CHECK(to.records->applied_index() == 1);
	to.apply({{put("goes", "on")}, ""});
}

TEST_CASE("an installed snapshot empties the cache of recent records")
{
	Bench from, to;
	from.begin();
	to.begin();
	from.apply({{put("a", "new")}, "anna"});
	to.apply({{put("a", "old")}, "anna"});
	REQUIRE(to.records->recent().find("a"));
	REQUIRE(from.records->make_image(to.directory + "/image.db"));
	REQUIRE(to.records->install(to.directory + "/image.db"));
	CHECK_FALSE(to.records->recent().find("a"));
}
