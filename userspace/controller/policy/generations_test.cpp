// Tests what is kept of past generations.
#include "controller/policy/generations.h"

#include "base/text.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

// Each rule allows one port of one address; the last one is audited.
policy::CompiledPolicy compiled(std::uint32_t rule_count)
{
	model::Policy policy{};
	policy.source_groups.push_back(
		{.id = "empty", .priority = 0, .mode = model::Mode::enforce, .sources = {}});
	policy.source_groups.push_back({.id = "clients",
					.priority = 1,
					.mode = model::Mode::enforce,
					.sources = {.prefixes = {{ipv4(0x0a000000), 8}}}});
	for (std::uint32_t i = 0; i < rule_count; i++) {
		model::Match match;
		match.protocol = 6;
		match.destinations = {{ipv4(0xc6336400 + i), 32}};
		match.destination_ports = {{static_cast<std::uint16_t>(i), static_cast<std::uint16_t>(i)}};
		policy.source_groups[1].rules.push_back(
			{text("rule-", i), i, model::Action::allow, model::Mode::enforce, std::move(match)});
	}
	policy.source_groups[1].rules.back().action = model::Action::deny;
	policy.source_groups[1].rules.back().mode = model::Mode::audit;
	const auto done = policy::compile(policy, {}, {});
	REQUIRE(done);
	return *done;
}

} // namespace

TEST_CASE("a large policy is remembered by its names alone")
{
	constexpr std::uint32_t rule_count = 5000;
	const policy::CompiledPolicy large = compiled(rule_count);
	Generations generations;
	generations.add(1, large, {.revision = 7});
	const auto kept = generations.find(1);
	REQUIRE(kept);
	CHECK(kept->nodes().size_bytes() < large.nodes().size_bytes() / 100);
	for (const nw_decision &decision : large.decisions()) {
		CHECK(kept->group_name(model::Decider::of(decision)) ==
		      large.group_name(model::Decider::of(decision)));
		CHECK(kept->rule_name(model::Decider::of(decision)) ==
		      large.rule_name(model::Decider::of(decision)));
		CHECK(kept->rule_name(model::Decider::of_audit(decision)) ==
		      large.rule_name(model::Decider::of_audit(decision)));
	}
	CHECK(kept->rule_name({1, rule_count - 1}) == "rule-4999");
	CHECK(generations.origin(1).revision == 7);
}

TEST_CASE("a small policy stays as it is")
{
	const policy::CompiledPolicy small = compiled(10);
	Generations generations;
	generations.add(1, small, {});
	CHECK(generations.find(1)->nodes().data() == small.nodes().data());
}
