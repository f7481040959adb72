// Tests the limits of the list of changes.
#include "base/temporary_directory.h"
#include "features/changes/change_table.h"

#include <doctest/doctest.h>

#include <fstream>

TEST_CASE("a damaged file is replaced, and refused logins displace no change")
{
	using neuwerk::daemon::ChangeTable;
	const neuwerk::TemporaryDirectory folder;
	std::ofstream(folder / "changes.db") << std::string(8192, 'x');
	ChangeTable table(folder / "changes.db");
	REQUIRE(table.add(ChangeTable::Kind::change, 1, {{"author", "Operator"}}));
	const std::int64_t limit = ChangeTable::limit_counts.back();
	for (std::int64_t number = 0; number < limit + 5; number++)
		REQUIRE(table.add(ChangeTable::Kind::refusal, 2 + number, {}));
	CHECK(table.list({}, ChangeTable::Kind::refusal, SIZE_MAX).value().size() == limit);
	CHECK(table.list({.word = "operator"}, {}, 10).value().size() == 1);
}
