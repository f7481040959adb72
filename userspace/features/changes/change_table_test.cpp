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
	const std::int64_t limit = ChangeTable::limit_counts.at(2);
	for (std::int64_t number = 0; number < limit + 5; number++)
		REQUIRE(table.add(ChangeTable::Kind::refusal, 2 + number, {}));
	CHECK(table.list({}, ChangeTable::Kind::refusal, SIZE_MAX).value().size() == limit);
	CHECK(table.list({.word = "operator"}, {}, 10).value().size() == 1);
}

TEST_CASE("a copied change is listed once as a change, and is not passed on")
{
	using neuwerk::daemon::ChangeTable;
	const neuwerk::TemporaryDirectory folder;
	ChangeTable origin(folder / "origin.db"), copy(folder / "copy.db");
	for (const auto kind :
	     {ChangeTable::Kind::change, ChangeTable::Kind::login, ChangeTable::Kind::change})
		REQUIRE(origin.add(kind, 1, {}));
	CHECK(origin.list_after(1).value().size() == 1);
	for (const std::int64_t position :
	     {0, 3}) { // The origin has lost the file in which it had reached 3.
		const boost::json::array items = origin.list_after(position).value();
		CHECK(items.size() == 2);
		for (const boost::json::value &item : items)
			REQUIRE(copy.add_copy(item.as_object()));
	}
	CHECK(copy.list({}, ChangeTable::Kind::change, 10).value().size() == 2);
	CHECK(copy.list_after(0).value().empty());
}
