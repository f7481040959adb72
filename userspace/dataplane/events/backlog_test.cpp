// Tests that a reader of the backlog gets each event once, or its loss.
#include "dataplane/events/backlog.h"

#include <doctest/doctest.h>

namespace neuwerk::dataplane {

namespace {

struct BacklogReader {
	Backlog backlog;
	std::uint64_t added = 0, position = 0, lost = 0;
	std::vector<std::uint64_t> seen;

	void add(std::size_t count)
	{
		for (std::size_t i = 0; i < count; i++)
			backlog.add(EventRecord{{.time_ns = added++}});
	}
	void reconnect()
	{
		position = backlog.resume(position);
		for (v1::EventBatch batch; !(batch = backlog.read(position, {})).records().empty();
		     lost += batch.lost())
			for_each_record(batch, [&](const EventRecord &record, const model::FlowDetails &) {
				seen.push_back(record.event.time_ns);
			});
	}
};

} // namespace

TEST_CASE_FIXTURE(BacklogReader, "a reader gets again what was sent and not processed")
{
	add(2);
	reconnect();
	add(1);
	std::uint64_t in_flight = position;
	CHECK_FALSE(backlog.read(in_flight, {}).records().empty());
	add(1);
	reconnect();
	CHECK(seen == std::vector<std::uint64_t>{0, 1, 2, 3});
	CHECK(lost == 0);
}

TEST_CASE_FIXTURE(BacklogReader, "a full backlog and a full ring both count as losses")
{
	reconnect();
	add(Backlog::event_limit_count + 6);
	v1::EventBatch after_overflow;
	after_overflow.set_lost(100);
	append(after_overflow, {});
	backlog.add(after_overflow);
	reconnect();
	REQUIRE(seen.size() == Backlog::event_limit_count);
	CHECK(seen.front() == 7);
	CHECK(lost == 107);
}

TEST_CASE_FIXTURE(BacklogReader, "early events count as lost only for the reader of an earlier process")
{
	add(Backlog::unread_limit_count + 3);
	reconnect();
	CHECK(seen.size() == Backlog::unread_limit_count);
	CHECK(lost == 0);
	position = 1;
	reconnect();
	CHECK(lost == 3);
}

} // namespace neuwerk::dataplane
