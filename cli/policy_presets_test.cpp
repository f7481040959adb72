// Tests `neuwerkctl policy presets`, also against an appliance with presets that this release lacks.
#include "test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::cli {

TEST_CASE("policy presets warns of the rules that use a replaced preset")
{
	const std::string list = R"({"revision": 4, "items": [
{"name": "a", "description": "A", "hosts": ["a.test"], "replaced_by": "a-2", "used_by_total": 3,
 "replacement_notice": "@a-2 replaces @a: it adds b.test", "used_by": [{"group": "ci", "rule": "old"}]},
{"name": "a-2", "description": "A", "hosts": ["a.test", "b.test"], "used_by": [], "used_by_total": 0}]})";
	TestWorld test;
	CHECK(test.answer(200, list)({"--socket", "/s", "policy", "presets"}) == 0);
	CHECK(line_of(test.requests.at(0)) == "GET /api/v1/policy/presets");
	CHECK(test.out == "PRESET  HOSTS  DESCRIPTION       USED BY\n"
			  "@a          1  replaced by @a-2  ci/old and 2 more\n"
			  "@a-2        2  A                 -\n");
	CHECK(test.error.contains("it adds b.test; these rules keep the old hosts: ci/old and 2 more"));
	CHECK(test.answer(200, list)({"--socket", "/s", "policy", "presets", "pypi"}) != 0);
	CHECK(test.error.contains("'@pypi' is not a preset: the presets are @a, @a-2"));
}

TEST_CASE("policy presets --offline shows the hosts and the sources without an appliance")
{
	TestWorld test;
	CHECK(test({"policy", "presets", "--offline", "@PyPI"}) == 0);
	CHECK(test.out.contains("Hosts:\n  pypi.org\n  files.pythonhosted.org\n"));
	CHECK(test.out.contains("Sources:\n  https://github.com/pypa/pip/"));
	CHECK(test.requests.empty());
}

} // namespace neuwerk::cli
