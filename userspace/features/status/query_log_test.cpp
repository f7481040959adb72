// Checks that DNS queries are recorded only while a client reads them.
#include "features/status/query_log.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

TEST_CASE("the query log is bounded, and wants no queries without a reader")
{
	ManualClock clock;
	QueryLog queries(clock);
	const QueryLog &tap = queries;
	const QueryLog::Filter all{.limit = SIZE_MAX};
	queries.add({.name = "early.test"}, 0);
	CHECK(queries.read(all).empty());
	queries.tick();
	CHECK(tap.is_watched.load());
	for (std::size_t each = 0; each <= QueryLog::limit_count; each++)
		queries.add({.name = "a.test"}, 0);
	CHECK(queries.read(all).size() == QueryLog::limit_count);
	clock.advance(QueryLog::reader_timeout);
	queries.tick();
	CHECK(!tap.is_watched.load());
}

} // namespace neuwerk::daemon
