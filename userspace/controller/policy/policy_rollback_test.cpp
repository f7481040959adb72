// Tests confirmation timeouts, rollbacks, repeated requests and the policy names of the legacy routes.
#include "controller/policy/policy_controller_fixture.h"

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE_FIXTURE(ControllerFixture, "a policy that is not confirmed in time is rolled back")
{
	start();
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all, 60));
	CHECK_FALSE(is_open());
	REQUIRE(control->status().confirmation);
	CHECK(*control->status().confirmation ==
	      Confirmation{.revision = 2, .previous_revision = 1, .deadline_ms = now_ms + 60'000});
	pass(59);
	CHECK_FALSE(is_open());
	pass(1);
	CHECK(is_open());
	CHECK(repository.state.record.revision == 3);
	CHECK(repository.state.record.source == "confirm-timeout");
	CHECK(repository.state.record.author == "neuwerkd");
	CHECK(repository.state.record.document == allow_all);
	CHECK_FALSE(control->status().confirmation);
	CHECK(control->status().enforced_revision == 3);
	pass(600);
	CHECK(repository.state.record.revision == 3);
}

TEST_CASE_FIXTURE(ControllerFixture, "a write says that it replaces the deadline of an unconfirmed revision")
{
	start();
	CHECK(write(deny_all, 60).value().warnings.empty());
	CHECK(write(allow_all, 1800)
		      .value()
		      .warnings.at(0)
		      .starts_with("revision 1 is not confirmed either"));
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a member that is cut off keeps the deadline itself, and converges later")
{
	Config member = two_arm();
	member.cluster.emplace();
	start(member);
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all, 60));
	leads = false;
	pass(59);
	CHECK_FALSE(is_open());
	SUBCASE("over a restart")
	{
		pass(5);
		CHECK(copy->load().value() == policy::to_stored(allow_all));
		restart(member);
	}
	SUBCASE("with its clock set back")
	{
		now_ms -= 86'400'000;
		pass(64);
	}
	CHECK(is_open());
	CHECK(control->status().enforced_revision == 1);
	REQUIRE(repository.confirm(repository.state, repository.state.record, "bob"));
	control->repository_changed();
	CHECK_FALSE(is_open());
	CHECK(control->status().last_error.empty());
}

TEST_CASE_FIXTURE(ControllerFixture, "a confirmation keeps the policy, and a second one is refused")
{
	start();
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all, 60));
	REQUIRE(control->confirm("bob"));
	CHECK_FALSE(repository.state.confirmation);
	pass(600);
	CHECK_FALSE(is_open());
	CHECK(repository.state.record.revision == 2);
	const auto again = control->confirm("bob");
	REQUIRE_FALSE(again);
	CHECK(again.error().kind == ErrorKind::conflict);
}

TEST_CASE_FIXTURE(ControllerFixture, "a deadline that passed while neuwerkd was stopped applies at the start")
{
	start();
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all, 60));
	control->tick();
	now_ms += 3'600'000;
	restart();
	CHECK_FALSE(is_open());
	control->tick();
	CHECK(is_open());
	CHECK(repository.state.record.source == "confirm-timeout");
}

TEST_CASE_FIXTURE(ControllerFixture, "without an earlier policy the one before the first write returns")
{
	start();
	REQUIRE(write(allow_all, 10));
	CHECK(is_open());
	pass(10);
	CHECK_FALSE(is_open());
	CHECK(repository.state.record.revision == 2);
	CHECK(repository.state.record.document == deny_all);
}

TEST_CASE_FIXTURE(ControllerFixture, "while a confirmation is pending, other writes are refused")
{
	start();
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all, 60));
	const auto refused = write(allow_all);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::conflict);
	CHECK(refused.error().what == "policy: revision 2 is awaiting confirmation: confirm it, roll back to "
				      "revision 1, or write with confirm");

	SUBCASE("one with a confirmation of its own is taken, and the last confirmed policy stays the one to "
		"return")
	{
		pass(30);
		REQUIRE(write(R"({"default_policy":"DENY"})", 60));
		pass(59);
		CHECK_FALSE(is_open());
		pass(1);
		CHECK(is_open());
		CHECK(repository.state.record.document == allow_all);
	}
	SUBCASE("a rollback to the policy that would return ends the wait")
	{
		REQUIRE(control->roll_back(1, "alice", ""));
		CHECK(is_open());
		CHECK_FALSE(control->status().confirmation);
		CHECK(repository.state.record.message == "back to revision 1");
	}
	SUBCASE("a rollback to another policy is refused")
	{
		const auto other = control->roll_back(2, "alice", "");
		REQUIRE_FALSE(other);
		CHECK(other.error().kind == ErrorKind::conflict);
	}
}

TEST_CASE_FIXTURE(ControllerFixture, "a failed automatic rollback is retried until it succeeds")
{
	start();
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all, 60));
	repository.commit_fails = true;
	pass(60);
	CHECK_FALSE(is_open());
	CHECK(control->status().last_error.contains("is not back yet"));
	repository.commit_fails = false;
	pass(1);
	CHECK(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture, "a confirmation takes from one second to one day")
{
	start();
	for (const std::int64_t seconds :
	     {std::int64_t{0}, std::int64_t{-1}, PolicyController::confirm_max_s + 1}) {
		const auto refused = write(allow_all, seconds);
		REQUIRE_FALSE(refused);
		CHECK(refused.error().kind == ErrorKind::invalid_argument);
	}
	CHECK(write(allow_all, PolicyController::confirm_max_s));
}

TEST_CASE_FIXTURE(ControllerFixture, "a rollback is a new revision with the old document")
{
	start();
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all));
	const auto back = control->roll_back(1, "bob", "it broke mail");
	REQUIRE(back);
	CHECK(back->record.revision == 3);
	CHECK(back->record.source == "rollback");
	CHECK(back->record.author == "bob");
	CHECK(back->record.message == "it broke mail");
	CHECK(is_open());
	const auto unknown = control->roll_back(9, "bob", "");
	REQUIRE_FALSE(unknown);
	CHECK(unknown.error().kind == ErrorKind::not_found);
}

TEST_CASE_FIXTURE(ControllerFixture, "the legacy routes name, audit, disable and reset the policy")
{
	start();
	PolicyWrite named{.document = deny_all, .author = "terraform", .message = {}};
	named.name = "Edge";
	named.mode = "audit";
	named.default_group_mode = "enforce";
	const auto created = control->write(named);
	REQUIRE(created);
	const std::string id = created->record.id;
	CHECK(id != nil_uuid);
	CHECK(created->record.mode == "audit");
	CHECK(is_open()); // audited: the deny of default_policy only reports
	control->tick();
	CHECK(files.content.at(copy_path).contains(R"("default_policy": "allow")"));

	named.name = " edge ";
	named.mode = "disabled";
	named.document = allow_all;
	const auto updated = control->write(named);
	REQUIRE(updated);
	CHECK(updated->record.id == id);
	CHECK_FALSE(is_open()); // stored, but no rule counts: policy.default
	CHECK(updated->record.document == allow_all);

	named.name = "other";
	named.document = deny_all;
	const auto refused = control->write(named);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::conflict);
	CHECK(refused.error().what == "policy name already exists:  edge ");

	const auto unknown = control->reset("11111111-2222-4333-8444-555555555555", "terraform");
	REQUIRE_FALSE(unknown);
	CHECK(unknown.error().kind == ErrorKind::not_found);
	REQUIRE(control->reset(id, "terraform"));
	CHECK_FALSE(repository.state.record.name);
	CHECK(repository.state.record.document == deny_all);
	CHECK(repository.state.record.mode == "enforce");
	CHECK_FALSE(control->reset(id, "terraform"));
}

TEST_CASE_FIXTURE(ControllerFixture, "a write without a name takes the name and the mode away, not the id")
{
	start();
	PolicyWrite named{.document = allow_all, .author = "terraform", .message = {}};
	named.name = "edge";
	const std::string id = control->write(named)->record.id;
	const auto plain = write(deny_all);
	REQUIRE(plain);
	CHECK_FALSE(plain->record.name);
	CHECK(plain->record.id == id);
	named.mode = "sometimes";
	CHECK_FALSE(control->write(named));
}

TEST_CASE_FIXTURE(ControllerFixture, "a repeated write returns the first result")
{
	start();
	PolicyWrite asked{.document = allow_all, .author = "alice", .message = {}, .request = "r1"};
	asked.expected_revision = 0;
	const auto first = control->write(asked);
	REQUIRE(first);
	REQUIRE(write(deny_all)); // another client's write
	restart();                // the answer was lost with the process
	const auto again = control->write(asked);
	REQUIRE(again);
	CHECK(again->record.revision == 1);
	CHECK(again->record.document == first->record.document);
	CHECK(repository.state.record.revision == 2);
	CHECK_FALSE(is_open());

	asked.request = "r2";
	CHECK(control->write(asked).error().kind == ErrorKind::conflict);
	asked.request = "r1";
	asked.expected_revision = 2;
	pass(601); // as long as a request is remembered
	CHECK(control->write(asked)->record.revision == 3);
}

TEST_CASE_FIXTURE(ControllerFixture, "a repeated rollback returns the first result")
{
	start();
	REQUIRE(write(allow_all));
	REQUIRE(write(deny_all));
	CHECK(control->roll_back(1, "alice", "", "r1")->record.revision == 3);
	REQUIRE(write(deny_all));
	CHECK(control->roll_back(1, "alice", "", "r1")->record.revision == 3);
	CHECK_FALSE(is_open());
	CHECK(control->roll_back(1, "alice", "", "r2")->record.revision == 5);
}

TEST_CASE_FIXTURE(ControllerFixture, "a repeated confirmation succeeds and confirms no later revision")
{
	start();
	REQUIRE(write(allow_all, 60));
	REQUIRE(control->confirm("bob", "r1"));
	restart(); // the answer was lost with the process
	CHECK(control->confirm("bob", "r1"));
	REQUIRE(write(deny_all, 900));
	CHECK(control->confirm("bob", "r1"));
	CHECK(repository.state.confirmation);
	pass(601); // as long as a request is remembered
	CHECK(control->confirm("bob", "r1"));
	CHECK_FALSE(repository.state.confirmation);
	CHECK(control->confirm("bob", "r2").error().kind == ErrorKind::conflict);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a confirmation whose acknowledgement was lost is found in the store and succeeds")
{
	start();
	REQUIRE(write(allow_all, 60));
	repository.answer_is_lost = true;
	CHECK(control->confirm("bob"));
	pass(60);
	CHECK(is_open());
}

TEST_CASE_FIXTURE(ControllerFixture, "a repeated reset returns the first result")
{
	start();
	PolicyWrite named{.document = allow_all, .author = "terraform", .message = {}};
	named.name = "edge";
	const std::string id = control->write(named)->record.id;
	REQUIRE(control->reset(id, "terraform", "r1"));
	restart(); // the answer was lost with the process
	CHECK(control->reset(id, "terraform", "r1"));
	CHECK(repository.state.record.revision == 2);
	CHECK(control->reset(id, "terraform", "r2").error().kind == ErrorKind::not_found);
}

TEST_CASE_FIXTURE(ControllerFixture, "an automatic rollback has no idempotency key")
{
	start();
	REQUIRE(write(allow_all));
	PolicyWrite asked{.document = deny_all, .author = "alice", .message = {}, .request = "r1"};
	asked.confirm_s = 60;
	REQUIRE(control->write(asked));
	pass(60);
	CHECK(repository.state.record.revision == 3);
	CHECK(control->write(asked)->record.revision == 2);
	CHECK(is_open());
}
