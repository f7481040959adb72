// Evaluates rules over tables that either have a route or none.
#include "dataplane/routing/rule_set.h"

#include "dataplane/routing/own_rules.h"

#include <doctest/doctest.h>
#include <linux/rtnetlink.h>

using namespace neuwerk;
using namespace neuwerk::routing;

namespace {

constexpr std::uint32_t guest_ifindex = 4, empty_table = 9;
constexpr Network guests{ipv4(0x0a000100), 24};
constexpr Packet guest_packet{ipv4(0x0a000102), ipv4(0xc6336401), guest_ifindex, 6, 40000, 443};

// Returns the table that routes the packet, "host" for the host's own route, or the other outcomes.
std::string fate(std::vector<Rule> rules, const Packet &packet = guest_packet, bool has_table_rules = true)
{
	rules.push_back({.priority = 32766, .table = RT_TABLE_MAIN});
	const std::vector<Rule> own =
		has_table_rules ? changes_to_repair(rules).additions : std::vector<Rule>();
	rules.insert(rules.begin(), own.begin(), own.end());
	const RuleSet set(rules, {}, [](const std::string &name) {
		return name == "guest" ? guest_ifindex : name == "lo" ? 1U : 0U;
	});
	const auto table_of = [&](std::uint32_t mark) {
		return std::ranges::find(own, mark, &Rule::mark)->table;
	};
	const RuleSet::Decision decision = set.route(packet, [&](std::uint32_t mark) {
		return mark != 0 && table_of(mark) == empty_table ? Outcome::missing : Outcome::routed;
	});
	if (decision.outcome != Outcome::routed)
		return decision.outcome == Outcome::refused ? "refused" : "missing";
	return decision.table_mark == 0 ? "host" : std::to_string(table_of(decision.table_mark));
}

} // namespace

TEST_CASE("a rule applies only if all its selectors match")
{
	CHECK(fate({{.priority = 2000, .table = 7, .source = guests, .input = "guest"}}) == "7");
	CHECK(fate({{.priority = 2000, .table = 7, .source = guests, .input = "absent"}}) == "host");
	CHECK(fate({{.priority = 2000, .table = 7, .source = guests, .mark = 1, .mark_mask = 1}}) == "host");
	CHECK(fate({{.priority = 2000, .table = 7, .source = guests, .first_user = 1000}}) == "host");
	CHECK(fate({{.priority = 2000, .table = 7, .protocol = 6, .destination_ports = {400, 500}}}) == "7");
	CHECK(fate({{.priority = 2000, .table = 7, .protocol = 6, .source_ports = {400, 500}}}) == "host");
}

TEST_CASE("a rule that takes only the host's packets leaves clients to the later rules")
{
	CHECK(fate({{.priority = 2000, .table = 7, .input = "lo"}}) == "254");
	CHECK(fate({{.priority = 2000, .table = 7, .is_inverted = true, .source = guests}}) == "254");
}

TEST_CASE("evaluation continues after a table without a route, and at the target of a jump")
{
	const Rule refusal{.priority = 2100, .action = FR_ACT_UNREACHABLE, .source = guests};
	CHECK(fate({{.priority = 2000, .table = empty_table, .source = guests}, refusal}) == "refused");
	CHECK(fate({{.priority = 2000, .action = FR_ACT_GOTO, .goto_priority = 32766, .source = guests},
		    refusal}) == "254");
	CHECK(fate({{.priority = 2000, .action = FR_ACT_GOTO, .source = guests}, refusal}) == "refused");
}

TEST_CASE("without its table rule, a rule stops its own clients and no others")
{
	const std::vector<Rule> rules{{.priority = 2000, .table = 7, .source = guests}};
	Packet other = guest_packet;
	other.source = ipv4(0x0a000002);
	CHECK(fate(rules, guest_packet, false) == "missing");
	CHECK(fate(rules, other, false) == "host");
}

TEST_CASE("no rule is followed beyond the limit")
{
	const Rule rule{.priority = 2000, .table = 7, .source = guests};
	CHECK(fate(std::vector(rule_limit_count - 10, rule)) == "7");
	CHECK(fate(std::vector(rule_limit_count, rule)) == "host");
}
