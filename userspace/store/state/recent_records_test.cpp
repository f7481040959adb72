// Tests that the cache of recent records is bounded and agrees with state.db, which list() reads.
#include "store/state/recent_records.h"
#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::state;

TEST_CASE("get and list agree after any two changes of a key in one write")
{
	TemporaryStore store;
	const std::vector<Operation> changes{put("k", "one"), put("k", "two"), erase("k"),
					     collect("k", INT64_MAX),
					     put("k", std::string(RecentRecords::record_limit_bytes, 'x'))};
	const auto fields = [](const Record &record) {
		return std::tuple(record.key, record.value, record.revision, record.changed_index,
				  record.changed_ms);
	};
	for (const Operation &first : changes)
		for (const Operation &second : changes) {
			REQUIRE(store->write({{put("k", "cached")}, "anna"}));
			REQUIRE(store->write({{first, second}, "anna"}));
			const auto cached = store->get("k").value();
			const auto stored = store->list("k").value();
			REQUIRE(cached.has_value() == !stored.empty());
			CHECK((!cached || fields(*cached) == fields(stored[0])));
		}
}

TEST_CASE("the cache has neither version of a record while its transaction commits")
{
	RecentRecords recent;
	for (const std::string value : {"old", "new"}) {
		recent.stage({"k", {}, 1, 1, 0}, value);
		CHECK_FALSE(recent.find("k"));
		recent.publish();
		CHECK(recent.find("k").value_or(Record{}).value == value);
	}
}

TEST_CASE("the cache of recent records is bounded")
{
	RecentRecords recent;
	for (std::size_t i = 0; i <= RecentRecords::limit_count; i++)
		recent.stage({std::to_string(i), {}, 1, 1, 0}, "v");
	recent.publish();
	CHECK(recent.find("0"));
	CHECK_FALSE(recent.find(std::to_string(RecentRecords::limit_count)));
	recent.stage({"next", {}, 1, 1, 0}, "v");
	recent.publish();
	CHECK(recent.find("next"));
	CHECK_FALSE(recent.find("0"));
}
