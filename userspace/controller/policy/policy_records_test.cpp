// Tests the persistence and the history limit of policies in a real store.
#include "controller/policy/policy_records.h"

#include "store/state/temporary_store.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

PolicyRecord record_of(std::uint64_t revision)
{
	return {.revision = revision,
		.id = nil_uuid,
		.created_at = "2027-01-15T08:00:00Z",
		.name = revision % 2 ? std::optional<std::string>("edge \"1\"") : std::nullopt,
		.mode = "enforce",
		.document = "{\"revision\":" + std::to_string(revision) + "}",
		.author = "alice",
		.message = "why",
		.source = "admin-api",
		.time = "2027-01-15T08:00:01Z",
		.request = "r1"};
}

void commit(PolicyRecords &records, std::uint64_t revision,
	    const std::optional<Confirmation> &confirmation = std::nullopt)
{
	const auto before = records.read();
	REQUIRE(before);
	const auto committed = records.commit(*before, record_of(revision), confirmation);
	REQUIRE_MESSAGE(committed, (committed ? "" : committed.error().what));
}

} // namespace

TEST_CASE("before the first write the policy denies everything")
{
	state::TemporaryStore store;
	const auto state = PolicyRecords(*store).read();
	REQUIRE(state);
	CHECK(state->record.revision == 0);
	CHECK(state->record.document == first_document);
	CHECK(state->record.id == nil_uuid);
}

TEST_CASE("a committed record comes back after a restart, field by field")
{
	state::TemporaryStore store;
	{
		PolicyRecords records(*store);
		commit(records, 1, Confirmation{.revision = 1, .previous_revision = 0, .deadline_ms = 77});
	}
	store.reopen();
	PolicyRecords records(*store);
	const auto state = records.read();
	REQUIRE(state);
	CHECK(state->record == record_of(1));
	REQUIRE(state->confirmation);
	CHECK(state->confirmation->deadline_ms == 77);

	PolicyRecord confirmed = state->record;
	confirmed.confirm_request = "r2";
	confirmed.confirm_time = "2027-01-15T08:00:09Z";
	REQUIRE(records.confirm(*state, confirmed, "bob"));
	CHECK_FALSE(records.read()->confirmation);
	CHECK(records.read()->record == confirmed);
	CHECK(records.at(1) == confirmed);
	CHECK_FALSE(records.confirm(*state, confirmed, "bob")); // by then it was gone
}

TEST_CASE("of two writers on the same state one is refused, and nothing of it is kept")
{
	state::TemporaryStore store;
	PolicyRecords records(*store);
	const auto before = records.read();
	REQUIRE(records.commit(*before, record_of(1), std::nullopt));
	const auto late = records.commit(*before, record_of(2), std::nullopt);
	REQUIRE_FALSE(late);
	CHECK(late.error().kind == ErrorKind::conflict);
	CHECK(records.read()->record.revision == 1);
	CHECK_FALSE(records.at(2));
}

TEST_CASE("a confirmation counts for the revision that its author saw, not for one after it")
{
	state::TemporaryStore store;
	PolicyRecords records(*store);
	commit(records, 1, Confirmation{.revision = 1, .previous_revision = 0, .deadline_ms = 77});
	const auto seen = records.read();
	commit(records, 2);
	commit(records, 3, Confirmation{.revision = 3, .previous_revision = 2, .deadline_ms = 88});
	const auto late = records.confirm(*seen, seen->record, "bob");
	REQUIRE_FALSE(late);
	CHECK(late.error().kind == ErrorKind::conflict);
	CHECK(records.read()->confirmation);
}

TEST_CASE("the last 50 revisions are kept, newest first, and so is the target of a pending rollback")
{
	state::TemporaryStore store;
	PolicyRecords records(*store);
	for (std::uint64_t revision = 1; revision <= 60; revision++) {
		std::optional<Confirmation> confirmation;
		if (revision > 3)
			confirmation = {.revision = revision, .previous_revision = 3, .deadline_ms = 77};
		commit(records, revision, confirmation);
	}
	const auto history = records.history();
	REQUIRE(history);
	REQUIRE(history->size() == PolicyRepository::history_limit_count + 1);
	CHECK(history->front().revision == 60);
	CHECK(history->back().revision == 3);
	CHECK(history->front().document.empty());
	CHECK(records.at(11)->document == record_of(11).document);
	CHECK(records.at(3)->document == record_of(3).document);
	const auto gone = records.at(10);
	REQUIRE_FALSE(gone);
	CHECK(gone.error().kind == ErrorKind::not_found);
	commit(records, 61);
	CHECK_FALSE(records.at(3)); // No pending confirmation needs it any more.
	CHECK(records.history()->size() == PolicyRepository::history_limit_count);
}

TEST_CASE("a damaged record is named")
{
	state::TemporaryStore store;
	PolicyRecords records(*store);
	commit(records, 1);
	REQUIRE(store->write({.operations = {state::put("policy/state", "{}")}, .actor = "x"}));
	const auto damaged = records.read();
	REQUIRE_FALSE(damaged);
	CHECK(damaged.error().kind == ErrorKind::corrupt);
	CHECK(damaged.error().what.starts_with("record policy/state: damaged: "));
}
