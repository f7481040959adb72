// Tests that past generations do not keep a large index of hosts.
#include "controller/policy/generations.h"

#include "base/text.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

TEST_CASE("a generation with one rule and many hosts keeps only its names")
{
	std::string yaml = "source_groups: [{id: g, mode: enforce, sources: {cidrs: [10.0.0.0/8]}, "
			   "rules: [{id: web, action: allow, match: {hosts: [";
	for (int i = 0; i < 20'000; i++)
		yaml += text("www.site", i, ".example, ");
	const model::Policy written = policy::parse(yaml + "]}}]}]", policy::Syntax::yaml).value();
	Generations generations;
	generations.add(1, policy::compile(written, {}, {1 << 16, 1 << 16}).value(), {});
	CHECK(generations.find(1)->node_count() == 0);
	CHECK(generations.find(1)->rule_name({0, 0}) == "web");
}

} // namespace neuwerk::daemon
