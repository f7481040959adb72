// The controller of a data plane, and what that of a control plane gives it.
#include "controller/policy/policy_controller_fixture.h"

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE_FIXTURE(ControllerFixture, "compiled tables are taken only for the same networks, and whole")
{
	Config serving = two_arm();
	serving.publication.emplace();
	start(serving);
	REQUIRE(write(allow_all));
	const PolicyController::Tables open = control->tables_of(1);
	CHECK(control->tables_of(2).bytes.empty());
	// With another document than theirs, to see which of the two is enforced.
	const auto is_taken = [&](const Config &config, const PolicyController::Tables &tables) {
		make_control();
		REQUIRE(control->start(config, two_ports()));
		REQUIRE(control->adopt({.revision = 7, .document = deny_all}, tables));
		return is_open();
	};
	Config elsewhere = two_arm();
	elsewhere.policy.internal = {*parse_ipv4_network("10.0.0.0/9")};
	CHECK(is_taken(two_arm(), open));
	CHECK_FALSE(is_taken(elsewhere, open));
	CHECK_FALSE(is_taken(two_arm(), {open.format, open.bytes.substr(0, open.bytes.size() - 1)}));
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a data plane ignores the unsigned copy, and refuses a key of a newer release")
{
	start();
	REQUIRE(write(allow_all));
	pass(1);
	Config config = two_arm();
	config.subscription.emplace();
	make_control();
	REQUIRE(control->start(config, two_ports()));
	CHECK_FALSE(control->policy_ready());
	REQUIRE(control->adopt({.revision = 7, .document = deny_all}, {}));
	CHECK_FALSE(control->adopt(
		{.revision = 8, .document = "default_policy: allow\nsource_groups: []\nonly_at: night\n"},
		{}));
	CHECK_FALSE(is_open());
	CHECK(control->standing().revision == 7);
}

TEST_CASE_FIXTURE(ControllerFixture,
		  "a roll-out takes back its own revision and no later one, for all at once")
{
	start();
	REQUIRE(write(deny_all));
	REQUIRE(control->write({.document = allow_all, .rollout = "stages"}));
	CHECK(control->standing().rollout == "stages");
	CHECK(control->take_back(2, "neuwerkd", "", "").value().record.rollout == "");
	CHECK_FALSE(control->take_back(2, "neuwerkd", "", ""));
	CHECK_FALSE(is_open());
}
