// Tests that transactions are isolated and atomic, and read their own writes.
#include "store/state/session.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::state;

namespace {

struct Bench {
	TemporaryStore store;

	Result<Index> write(std::vector<Operation> operations)
	{
		return store->write({.operations = std::move(operations), .actor = "test"});
	}
	// "one", or "-"
	std::string written(std::string_view key)
	{
		return value_of(key, *store);
	}
	template <typename Source>
	std::string value_of(std::string_view key, const Source &source)
	{
		const auto record = source.get(key);
		REQUIRE(record);
		return *record ? (*record)->value : "-";
	}
	std::string keys_of(std::string_view prefix, const Transaction &transaction)
	{
		std::string keys;
		const auto records = transaction.list(prefix);
		REQUIRE(records);
		for (const Record &record : *records)
			keys += record.key + " ";
		return keys;
	}
};

} // namespace

TEST_CASE_FIXTURE(Bench, "a transaction sees what it writes, and all others do after the commit")
{
	REQUIRE(write({put("a/1", "one"), put("a/3", "three")}));
	Transaction mine(*store, "test");
	CHECK(mine.is_empty());
	REQUIRE(mine.write({require("a/2", 0), put("a/2", "two"), erase("a/3"), put("a/4", "four")}));
	CHECK_FALSE(mine.is_empty());
	CHECK(value_of("a/2", mine) == "two");
	CHECK(value_of("a/3", mine) == "-");
	CHECK(keys_of("a/", mine) == "a/1 a/2 a/4 ");
	CHECK(written("a/2") == "-");
	CHECK(written("a/3") == "three");

	REQUIRE(mine.commit({put("b", "more")}));
	CHECK(written("a/2") == "two");
	CHECK(written("a/3") == "-");
	CHECK(written("b") == "more");
	REQUIRE(write({put("c", "at once")}));
	CHECK(written("c") == "at once");
}

TEST_CASE_FIXTURE(Bench, "a second write builds on the first")
{
	REQUIRE(write({put("a", "one")}));
	Transaction mine(*store, "test");
	REQUIRE(mine.write({require("a", 1), put("a", "two")}));
	REQUIRE(mine.write({require("a", 2), put("a", "three")}));
	CHECK(mine.write({require("a", 2), put("a", "four")}).error().kind == ErrorKind::conflict);
	REQUIRE(mine.commit({}));
	CHECK(written("a") == "three");
}

TEST_CASE_FIXTURE(Bench, "a failed requirement is refused at once, with the Store's error message")
{
	REQUIRE(write({put("a", "one")}));
	const auto refusal = write({require("a", 0), put("a", "two")});
	Transaction mine(*store, "test");
	const auto refused = mine.write({require("b", 0), require("a", 0), put("a", "two")});
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what == refusal.error().what);
	CHECK(refused.error().what == "write: a: it exists already");
	CHECK(mine.is_empty());
}

TEST_CASE_FIXTURE(Bench, "a concurrent change before the commit fails the whole transaction")
{
	REQUIRE(write({put("a", "one")}));
	Transaction mine(*store, "test");
	REQUIRE(mine.write({require("a", 1), put("a", "mine")}));
	REQUIRE(mine.write({put("b", "mine")}));
	REQUIRE(write({put("a", "theirs")}));
	CHECK(mine.commit({put("c", "mine")}).error().kind == ErrorKind::conflict);
	CHECK(written("a") == "theirs");
	CHECK(written("b") == "-");
	CHECK(written("c") == "-");
}

TEST_CASE_FIXTURE(Bench, "uncommitted writes have no effect")
{
	{
		Transaction mine(*store, "test");
		REQUIRE(mine.write({put("a", "one")}));
	}
	CHECK(written("a") == "-");
}
