// Tests which policy a restarted controller enforces before it has read the records.
#include "controller/policy/policy_controller_fixture.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE_FIXTURE(ControllerFixture, "a crash after a write never brings the cached policy back")
{
	start();
	REQUIRE(write(allow_all));
	control->tick();
	SUBCASE("the process has cached a policy") {}
	SUBCASE("the process has only just started")
	{
		restart();
	}
	SUBCASE("the host has only just booted")
	{
		enforcer = FakeEnforcer();
		restart();
	}
	SUBCASE("the mark could not be written")
	{
		REQUIRE(files.content.erase("/s/policy.generation") == 1);
	}
	REQUIRE(write(deny_all));
	for (int crash = 0; crash < 2; crash++) {
		make_control();
		REQUIRE(control->start(two_arm(), two_ports()));
		CHECK_FALSE(is_open());
	}
}

TEST_CASE_FIXTURE(ControllerFixture, "each restart loads the cached policy while no other one was published")
{
	start();
	REQUIRE(write(allow_all));
	control->tick();
	restart();
	for (int crash = 0; crash < 3; crash++) {
		make_control();
		REQUIRE(control->start(two_arm(), two_ports()));
		CHECK(control->policy_source() == copy_path);
		REQUIRE(control->sets_changed()); // another generation of the same policy
	}
}
