// Tests which commit notices are sent, and when.
#include "store/consensus/commit_notices.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::consensus;

namespace {

struct NoticeSender {
	// Sends an entry and its notice. Returns whether the notice is held.
	bool write(NodeId to = 2)
	{
		sent.clear();
		notices.send(
			{.kind = MessageKind::append, .to = to, .commit = commit, .entries = {LogEntry{}}},
			now);
		notices.send({.kind = MessageKind::append, .to = to, .commit = ++commit}, now);
		return sent.back().commit != commit;
	}
	void warm_up()
	{
		for (unsigned i = 0; i < CommitNotices::streak_min; i++)
			REQUIRE_FALSE(write());
		REQUIRE(write());
	}

	Instant now{};
	Index commit = 0;
	std::vector<Message> sent;
	CommitNotices notices{[this](Message message) { sent.push_back(std::move(message)); }};
};

} // namespace

TEST_CASE_FIXTURE(NoticeSender, "the commits of separate writes are announced at once")
{
	for (unsigned i = 0; i < CommitNotices::streak_max; i++, now += CommitNotices::delay_max)
		CHECK_FALSE(write());
	CHECK(notices.next_due() == Instant::max());
}

TEST_CASE_FIXTURE(NoticeSender,
		  "consecutive writes take one message each, and the last commit follows in time")
{
	warm_up();
	CHECK(write());
	CHECK(sent.size() == 1);
	const Instant due = now + CommitNotices::delay_max;
	notices.send({.kind = MessageKind::append, .to = 2, .commit = ++commit}, due - Duration(1));
	CHECK(sent.size() == 1);
	CHECK(notices.next_due() == due);
	notices.send_due(now = due);
	CHECK(sent.back().commit == commit);
	CHECK_FALSE(write());
}

TEST_CASE_FIXTURE(NoticeSender, "a long streak survives one late write but not a pause")
{
	for (unsigned i = 0; i < CommitNotices::streak_max; i++)
		write();
	now += CommitNotices::delay_max;
	CHECK(write());
	now += CommitNotices::pause_max;
	CHECK_FALSE(write());
}

TEST_CASE_FIXTURE(NoticeSender, "a read index does not overtake the notice for its follower")
{
	warm_up();
	const Index held = commit;
	CHECK_FALSE(write(3));
	sent.clear();
	notices.send({.kind = MessageKind::read_index_response, .to = 2}, now);
	REQUIRE(sent.size() == 2);
	CHECK(sent[0].commit == held);
	CHECK(sent[1].kind == MessageKind::read_index_response);
}
