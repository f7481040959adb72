// Tests the set file as a second process sees it.
#include "policy/sets/tables/set_file.h"

#include "base/temporary_directory.h"
#include "base/text.h"

#include <doctest/doctest.h>

#include <atomic>
#include <thread>

namespace neuwerk::sets {

TEST_CASE("a reader that opens the file first sees what is written later")
{
	const TemporaryDirectory directory;
	const SetFile reader = SetFile::open_for_reading(directory.path());
	CHECK(reader.tables().sets_of("a.example").empty());
	SetFile writer = SetFile::open(directory.path()).value();
	REQUIRE(writer.replace_names(
		std::array{writer.word_of(7, ".example", false), writer.word_of(900, "a.example", false)}));
	CHECK(reader.tables().sets_of("a.example") == std::vector<SetId>{900, 7});
	CHECK_FALSE(reader.tables().is_watched("a.example"));
	writer.watch(std::array<SetId, 1>{900});
	CHECK(reader.tables().is_watched("a.example"));
	CHECK_FALSE(reader.tables().is_watched("b.example"));
}

TEST_CASE("a name that stays is found while other names come and go")
{
	SetFile file = SetFile::in_memory();
	REQUIRE(file.replace_names(std::array{file.word_of(1, "stays.example", false)}));
	std::atomic<int> miss_count = 0;
	std::jthread reader([&](const std::stop_token &stop) {
		while (!stop.stop_requested())
			miss_count += file.tables().sets_of("stays.example").empty() ? 1 : 0;
	});
	std::vector<SetFile::NameWord> previous;
	for (int round = 0; round < 200; round++) {
		std::vector<SetFile::NameWord> next;
		next.reserve(500);
		for (int number = 0; number < 500; number++)
			next.push_back(file.word_of(2, text(round, '-', number, ".example"), false));
		REQUIRE(file.change_names(next, previous));
		previous = std::move(next);
	}
	reader = {};
	CHECK(miss_count == 0);
	CHECK(file.name_count() == 501);
}

} // namespace neuwerk::sets
