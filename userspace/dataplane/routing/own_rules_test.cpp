// Applies the repairs to a list of rules that behaves like the kernel's.
#include "dataplane/routing/own_rules.h"

#include "dataplane/routing/rule_set.h"

#include <doctest/doctest.h>
#include <linux/rtnetlink.h>

#include <random>

using namespace neuwerk;
using namespace neuwerk::routing;

namespace {

struct Kernel {
	void add(const Rule &rule)
	{
		rules.insert(std::ranges::upper_bound(rules, rule.priority, {}, &Rule::priority), rule);
	}
	void add_without_priority(Rule rule)
	{
		rule.priority = std::max(rules[1].priority, 1U) - 1;
		add(rule);
	}
	void remove(const Rule &rule)
	{
		const auto found = std::ranges::find(rules, rule);
		REQUIRE(found != rules.end());
		rules.erase(found);
	}
	void apply(const RuleChanges &changes)
	{
		for (const Rule &rule : changes.additions)
			add(rule);
		for (const Rule &rule : changes.removals)
			remove(rule);
	}
	void repair()
	{
		apply(changes_to_repair(rules));
		const RuleChanges again = changes_to_repair(rules);
		CHECK(again.additions.size() + again.removals.size() == 0);
	}
	// Returns the rules that are evaluated before the first blackhole.
	[[nodiscard]] std::vector<Rule> front() const
	{
		return {rules.begin(), std::ranges::find(rules, FR_ACT_BLACKHOLE, &Rule::action)};
	}

	std::vector<Rule> rules{{.table = RT_TABLE_LOCAL}, {.priority = 32766, .table = RT_TABLE_MAIN}};
};

Rule steering_rule()
{
	return {.priority = 1000,
		.table = proxy_table,
		.input = "in0",
		.protocol = 6,
		.origin = RTPROT_KERNEL};
}

Rule client_rule(std::uint32_t priority, std::uint32_t table)
{
	return {.priority = priority, .table = table, .source = {ipv4(0x0a000000), 24}};
}

} // namespace

TEST_CASE("a host without other rules gets only the two rules against forwarding")
{
	Kernel kernel;
	kernel.add({.priority = 5270, .table = 52});
	kernel.repair();
	REQUIRE(kernel.rules.size() == 5);
	CHECK(netlink::format_rule(kernel.rules[1]) == "1001: not from all iif lo lookup 255");
	CHECK(netlink::format_rule(kernel.rules[2]) == "1002: not from all iif lo blackhole");
}

TEST_CASE("the rules of wg-quick keep their order when a repair comes between them")
{
	Kernel kernel;
	kernel.repair();
	kernel.add_without_priority(
		{.table = 51820, .is_inverted = true, .mark = 51820, .mark_mask = UINT32_MAX});
	kernel.repair();
	kernel.add_without_priority({.table = RT_TABLE_MAIN, .suppressed_length = 0});
	kernel.repair();
	CHECK(std::ranges::all_of(kernel.front(), is_ignored));
	CHECK(std::ranges::find(kernel.rules, 0U, &Rule::suppressed_length) <
	      std::ranges::find(kernel.rules, 51820U, &Rule::table));
}

TEST_CASE("the rules of the proxy and of the VRFs precede the copy of the blackhole")
{
	Kernel kernel;
	kernel.add({.priority = 1000, .selects_vrf = true, .origin = RTPROT_KERNEL});
	kernel.add({.priority = 100, .table = 7});
	kernel.repair();
	kernel.add(steering_rule());
	kernel.repair();
	CHECK(std::ranges::count(kernel.front(), true, &Rule::selects_vrf) == 1);
	CHECK(std::ranges::count(kernel.front(), proxy_table, &Rule::table) == 1);
}

TEST_CASE("a table keeps its mark while other tables come and go, and tables beyond the limit get none")
{
	Kernel kernel;
	kernel.add(client_rule(2000, 1));
	kernel.add(client_rule(2001, 2));
	kernel.repair();
	const std::uint32_t mark = table_mark_of(client_rule(0, 2), kernel.rules);
	CHECK(mark != 0);
	kernel.remove(client_rule(2000, 1));
	for (std::uint32_t table = 1000; table < 1000 + table_limit_count; table++)
		kernel.add(client_rule(3000, table));
	kernel.repair();
	CHECK(table_mark_of(client_rule(0, 2), kernel.rules) == mark);
	CHECK(table_mark_of(client_rule(0, 1), kernel.rules) == 0);
	CHECK(table_mark_of(client_rule(0, 999 + table_limit_count), kernel.rules) == 0);
}

TEST_CASE("after any changes the own rules come first, and an uninstallation leaves the others")
{
	for (unsigned seed = 1; seed <= 200; seed++) {
		CAPTURE(seed);
		std::mt19937 random(seed);
		Kernel kernel;
		for (int step = 0; step < 12; step++) {
			const Rule rule = client_rule(
				std::array{20U, 999U, 1000U, 1001U, 1002U, 2000U}.at(random() % 6),
				static_cast<std::uint32_t>(1 + random() % 3));
			if (const std::size_t index = random() % (2 * kernel.rules.size());
			    index > 0 && index + 1 < kernel.rules.size())
				kernel.remove(Rule(kernel.rules[index]));
			else
				kernel.add(rule);
			kernel.repair();
			REQUIRE(std::ranges::all_of(kernel.front(), is_ignored));
		}
		const auto other_count = std::ranges::count_if(kernel.rules, std::not_fn(is_own));
		kernel.apply(changes_to_uninstall(kernel.rules));
		CHECK(std::ssize(kernel.rules) == other_count);
	}
}
