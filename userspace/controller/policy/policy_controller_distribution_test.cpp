// Tests how a data plane adopts the policies and tables of a control plane.
#include "controller/policy/policy_controller_fixture.h"

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE_FIXTURE(ControllerFixture,
		  "compiled tables are imported only if they are complete and for the same networks")
{
	Config serving = two_arm();
	serving.publication.emplace();
	start(serving);
	REQUIRE(write(allow_all));
	const PolicyController::Tables open = control->tables_of(1);
	CHECK(control->tables_of(2).bytes.empty());
	// The document differs from the tables, to show which of them is enforced.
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
	CHECK(control->current_record().revision == 7);
}

TEST_CASE_FIXTURE(ControllerFixture, "a rollout reverts only its own revision, on all nodes at once")
{
	start();
	REQUIRE(write(deny_all));
	REQUIRE(control->write({.document = allow_all, .rollout = "stages"}));
	CHECK(control->current_record().rollout == "stages");
	CHECK(control->take_back(2, "neuwerkd", "", "").value().record.rollout == "");
	CHECK_FALSE(control->take_back(2, "neuwerkd", "", ""));
	CHECK_FALSE(is_open());
}
