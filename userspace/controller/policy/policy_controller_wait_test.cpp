// Tests changes that happen while a write waits for its commit, and the result of that write.
#include "controller/policy/policy_controller_fixture.h"

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE_FIXTURE(ControllerFixture, "a policy is enforced for the addresses that changed during its commit")
{
	start();
	SUBCASE("under an earlier policy") {}
	SUBCASE("while none is active yet")
	{
		REQUIRE(write(deny_all));
		enforcer.flip_fails = true;
		restart();
		enforcer.flip_fails = false;
	}
	Facts facts = two_ports();
	facts[0].addresses.push_back({ipv4(0xac100001), 16, true}); // a second inside network
	repository.meanwhile = [&] { REQUIRE(control->surroundings_changed(facts)); };
	const auto written = write(allow_all);
	REQUIRE(written);
	CHECK_FALSE(written->activation_pending);
	CHECK(verdict_of(ipv4(0xac100009), outside) == NW_VERDICT_handed_to_poller);
}

TEST_CASE_FIXTURE(ControllerFixture, "a policy is compiled again if its sets have outdated it")
{
	start();
	int asked_count = 0, refusal_count = 2;
	SUBCASE("twice") {}
	SUBCASE("each time")
	{
		refusal_count = 100;
	}
	control->connect_sets({.prepare_swap = [&](const auto &) { return asked_count++ >= refusal_count; }});
	const auto written = write(allow_all);
	REQUIRE(written);
	CHECK(asked_count == std::min(refusal_count, PolicyCompiler::attempt_limit_count) + 1);
	CHECK(written->activation_pending == (refusal_count == 100));
	CHECK(is_open() == (refusal_count == 2));
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a write that is notified of its commit before the acknowledgement is enforced once")
{
	start();
	repository.afterwards = [this] { control->repository_changed(); };
	const auto written = write(allow_all, 60);
	REQUIRE(written);
	CHECK(written->generation == 2);
	CHECK(enforcer.current == 2);
	CHECK(control->status().enforced_revision == 1);
	CHECK(control->confirm("alice"));
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "another node's later revision stays active when a commit is acknowledged")
{
	start();
	repository.afterwards = [this] {
		write_elsewhere(deny_all);
		control->repository_changed();
	};
	const auto written = write(allow_all);
	REQUIRE(written);
	CHECK(written->record.revision == 1);
	CHECK_FALSE(written->activation_pending);
	CHECK(control->status().enforced_revision == 2);
	CHECK_FALSE(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "an earlier policy that is tried again during a commit does not take its place")
{
	start();
	enforcer.flip_fails = true;
	REQUIRE(write(allow_all));
	repository.meanwhile = [this] {
		clock.advance(PolicyController::first_retry);
		control->retry();
		enforcer.flip_fails = false;
	};
	REQUIRE(write(deny_all));
	CHECK_FALSE(is_open());
	CHECK(control->status().enforced_revision == 2);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a retry that conflicts with its first attempt returns that attempt's result")
{
	start();
	const PolicyWrite write{.document = allow_all, .author = "alice", .message = {}, .request = "first"};
	repository.meanwhile = [&] {
		write_elsewhere(allow_all, Confirmation{1, 0, now_ms + 60'000}, "first");
	};
	const auto written = control->write(write);
	REQUIRE(written);
	CHECK(written->record == repository.state.record);
	CHECK(control->status().enforced_revision == 1);

	const PolicyState before = repository.state;
	repository.meanwhile = [&] {
		PolicyRecord confirmed = before.record;
		confirmed.confirm_request = "second";
		confirmed.confirm_time = confirmed.time;
		REQUIRE(repository.confirm(before, confirmed, "alice"));
	};
	CHECK(control->confirm("alice", "second"));
}

TEST_CASE_FIXTURE(ControllerFixture, "a write that may still be stored is not reported as failed")
{
	start();
	repository.is_silent = true;
	const auto unanswered = write(allow_all);
	REQUIRE_FALSE(unanswered);
	CHECK(unanswered.error().kind == ErrorKind::unavailable);
	CHECK(unanswered.error().what ==
	      "it is not known yet whether the policy was stored; if it was, it will be enforced, and policy "
	      "status shows it: write: no majority answered in time");
	CHECK_FALSE(is_open());
	repository.is_silent = false;
	write_elsewhere(allow_all); // The write was stored after all.
	control->repository_changed();
	CHECK(is_open());
}
