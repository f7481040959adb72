// How the compiler bears large policies, and how it refuses policies that explode.
#include "policy/compile.h"

#include "abi/forest.h"
#include "abi/verdict.h"
#include "base/text.h"
#include "policy/transfer.h"

#include <doctest/doctest.h>

#include <ctime>

using namespace neuwerk;

namespace {

constexpr Address client = ipv4(0x0a000002);
constexpr std::uint32_t servers = 0xc6336400; // 198.51.100.0

const policy::Surroundings surroundings{{{ipv4(0x0a000000), 8}}};

model::Rule allow_tcp(std::uint32_t index, model::Match match)
{
	match.protocol = 6;
	return {text("rule-", index), index, model::Action::allow, model::Mode::enforce, std::move(match)};
}

model::SourceGroup group_of(std::string id, Network source, std::vector<model::Rule> rules)
{
	return {std::move(id), 0, model::Mode::enforce, {{source}, {}}, std::move(rules), std::nullopt};
}

model::Match to(std::uint32_t address, std::uint32_t port)
{
	model::Match match;
	match.destinations = {{ipv4(address), 32}};
	match.destination_ports = {{static_cast<std::uint16_t>(port), static_cast<std::uint16_t>(port)}};
	return match;
}

nw_decision ask(const policy::CompiledPolicy &compiled, Address source, std::uint32_t address,
		std::uint32_t port)
{
	return policy::walk(compiled,
			    {source, ipv4(address), 6, 40000, static_cast<std::uint16_t>(port), 0, 0});
}

// Prints what it took; what it may take is bounded by the compiler's own count of work, not by a clock.
Result<policy::CompiledPolicy> compile_timed(const model::Policy &policy, policy::Budget budget = {})
{
	const std::clock_t start = std::clock(); // this process only: others share the machine
	auto compiled = policy::compile(policy, surroundings, budget);
	const double taken = static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
	if (compiled)
		MESSAGE(compiled->nodes().size(), " nodes, ", compiled->decisions().size(), " decisions, ",
			taken, " s");
	else
		MESSAGE(compiled.error().what, ", ", taken, " s");
	return compiled;
}

model::Policy different_addresses_and_ports(std::uint32_t count)
{
	std::vector<model::Rule> rules;
	for (std::uint32_t i = 0; i < count; i++)
		rules.push_back(allow_tcp(i, to(servers + i * 7, 1 + i % 65000)));
	return {model::Action::deny, {group_of("big", {ipv4(0x0a000000), 24}, std::move(rules))}};
}

// Rules that each cover a random-looking box in three fields: a diagram needs a node per overlap.
std::vector<model::Rule> random_boxes(std::uint32_t count)
{
	std::vector<model::Rule> rules;
	std::uint32_t state = 1;
	const auto next = [&state](std::uint32_t below) {
		state = state * 1664525 + 1013904223;
		return (state >> 8) % below;
	};
	for (std::uint32_t i = 0; i < count; i++) {
		model::Match match;
		for (int k = 0; k < 8; k++)
			match.destinations.push_back({ipv4(0xc0000000 + (next(1u << 16) << 8)),
						      static_cast<std::uint8_t>(10 + next(15))});
		for (auto *ports : {&match.source_ports, &match.destination_ports}) {
			const std::uint32_t first = next(60000);
			ports->push_back({static_cast<std::uint16_t>(first),
					  static_cast<std::uint16_t>(first + next(5000))});
		}
		rules.push_back(allow_tcp(i, std::move(match)));
	}
	return rules;
}

} // namespace

TEST_CASE("17: with 1,000, 5,000 and 100,000 rules the last one still takes effect")
{
	for (const std::uint32_t count : {1000u, 5000u, 100000u}) {
		CAPTURE(count);
		const policy::Budget budget{1u << 19, 1u << 19};
		const auto compiled = compile_timed(different_addresses_and_ports(count), budget);
		REQUIRE(compiled);
		const std::uint32_t last = count - 1;
		const nw_decision decision = ask(*compiled, client, servers + last * 7, 1 + last % 65000);
		CHECK(decision.verdict == NW_VERDICT_forwarded_in_xdp);
		CHECK(decision.rule == last);
		CHECK(ask(*compiled, client, servers + last * 7, 65535).verdict ==
		      NW_VERDICT_denied_by_default);
		CHECK(ask(*compiled, client, servers + last * 7 + 1, 1).verdict ==
		      NW_VERDICT_denied_by_default);
	}
}

TEST_CASE("a thousand groups of five rules fit the default budget")
{
	model::Policy policy{model::Action::deny, {}};
	for (std::uint32_t g = 0; g < 1000; g++) {
		std::vector<model::Rule> rules;
		for (std::uint32_t i = 0; i < 5; i++)
			rules.push_back(allow_tcp(i, to(servers + g * 5 + i, 1000 + i)));
		policy.source_groups.push_back(
			group_of(text("group-", g), {ipv4(0x0a000000 + g * 256), 24}, rules));
	}
	const auto compiled = compile_timed(policy);
	REQUIRE(compiled);
	const nw_decision decision =
		ask(*compiled, ipv4(0x0a000000 + 999 * 256 + 1), servers + 999 * 5 + 4, 1004);
	CHECK(decision.verdict == NW_VERDICT_forwarded_in_xdp);
	CHECK(compiled->group_name(model::Decider::of(decision)) == "group-999");
	CHECK(compiled->rule_name(model::Decider::of(decision)) == "rule-4");
}

TEST_CASE("rules for any destination among rules for one share their nodes")
{
	std::vector<model::Rule> rules;
	for (std::uint32_t i = 0; i < 5000; i++) {
		model::Match match = to(servers + i * 7, 1 + i);
		if (i % 2)
			match.destinations.clear();
		rules.push_back(allow_tcp(i, std::move(match)));
	}
	const auto compiled = compile_timed(
		{model::Action::deny, {group_of("mixed", {ipv4(0x0a000000), 24}, std::move(rules))}});
	REQUIRE(compiled);
	CHECK(ask(*compiled, client, servers + 7 * 4998, 4999).rule == 4998);
	CHECK(ask(*compiled, client, servers + 7 * 4998, 5000).rule == 4999);
	CHECK(ask(*compiled, client, servers + 7 * 4998, 4997).verdict == NW_VERDICT_denied_by_default);
}

TEST_CASE("long lists of networks do not multiply with the rules that use them")
{
	model::Policy policy{model::Action::deny, {}};
	constexpr std::uint32_t group_count = 20, list_count = 500;
	for (std::uint32_t g = 0; g < group_count; g++) {
		std::vector<model::Rule> rules;
		for (std::uint32_t i = 0; i < 500; i++) {
			model::Match match = to(servers + i * 7, 1 + i);
			if (i % 2)
				match.destinations.clear();
			rules.push_back(allow_tcp(i, std::move(match)));
		}
		policy.source_groups.push_back(group_of(text("group-", g), {}, std::move(rules)));
		auto &prefixes = policy.source_groups.back().sources.prefixes = {};
		for (std::uint32_t i = 0; i < list_count; i++)
			prefixes.push_back({ipv4(0x0a000000 + (i * group_count + g) * 256), 24});
	}
	const auto compiled = compile_timed(policy);
	REQUIRE(compiled);
	CHECK(compiled->root() == NW_REF_FOREST);
	CHECK(compiled->nodes().size_bytes() < 150 * group_count * 500);
	const nw_decision decision =
		ask(*compiled, ipv4(0x0a000000 + (499 * group_count + 7) * 256), servers, 500);
	CHECK(decision.group == 7);
	CHECK(decision.rule == 499);
}

TEST_CASE("a forest that ends too soon drops, whatever it would have said")
{
	const model::Policy policy = different_addresses_and_ports(5000);
	const auto whole = policy::compile(policy, surroundings, {}).value();
	REQUIRE(whole.root() == NW_REF_FOREST);
	policy::Classifier tables = whole.classifier();
	tables.nodes.resize(tables.nodes.size() / 2);
	const policy::CompiledPolicy cut(std::make_shared<const policy::CompiledPolicy::Tables>(
		policy::named(std::move(tables), policy)));
	std::size_t dropped = 0;
	for (std::uint32_t i = 0; i < 5000; i++) {
		const nw_decision decision = ask(cut, client, servers + i * 7, 1 + i);
		dropped += decision.verdict == NW_VERDICT_dropped_no_policy;
		REQUIRE((decision.verdict == NW_VERDICT_dropped_no_policy || decision.rule == i));
	}
	CHECK(dropped > 0);
}

TEST_CASE("5,000 rules that overlap in every field fit the default budget")
{
	const auto rules = random_boxes(5000);
	const auto compiled =
		compile_timed({model::Action::deny, {group_of("tangle", {ipv4(0x0a000000), 24}, rules)}});
	REQUIRE(compiled);
	for (std::uint32_t i = 0; i < rules.size(); i++) {
		const model::Match &match = rules[i].match;
		REQUIRE(policy::walk(*compiled,
				     {client, match.destinations[7].address, 6, match.source_ports[0].last,
				      match.destination_ports[0].first})
				.rule <= i);
	}
}

TEST_CASE("what neither trees nor a diagram hold is refused by name")
{
	const model::Policy policy{model::Action::deny,
				   {group_of("small", {ipv4(0x0a010000), 24}, {}),
				    group_of("tangle", {ipv4(0x0a000000), 24}, random_boxes(5000))}};
	const struct {
		policy::Budget budget;
		std::string_view reason;
	} rows[] = {{{.nodes = 8192}, "more than 8192 nodes"},
		    {{1u << 27, 1u << 27, {.trees = 0}}, "more work than the compiler may do"}};
	for (const auto &row : rows) {
		const auto compiled = compile_timed(policy, row.budget);
		REQUIRE_FALSE(compiled);
		CHECK(compiled.error().kind == ErrorKind::resource_exhausted);
		CHECK(compiled.error().what.find("tangle") != std::string::npos);
		CHECK(compiled.error().what.find(row.reason) != std::string::npos);
		CHECK_MESSAGE(compiled.error().what.ends_with(" more)"), compiled.error().what); // the rules
	}
}

TEST_CASE("a budget of nodes or decisions is kept, and the refusal names the group")
{
	const model::Policy policy = different_addresses_and_ports(1000);
	for (const policy::Budget budget : {policy::Budget{100, 1u << 17}, policy::Budget{1u << 17, 100}}) {
		const auto compiled = policy::compile(policy, surroundings, budget);
		REQUIRE_FALSE(compiled);
		CHECK(compiled.error().kind == ErrorKind::resource_exhausted);
		CHECK(compiled.error().what.find("big") != std::string::npos);
	}
}

TEST_CASE("no path through the diagram is longer than the corridor follows")
{
	// The corridor's loop ends there; the compiler checks it, so this only shows how far away the limit
	// is.
	const auto compiled =
		policy::compile(different_addresses_and_ports(60000), surroundings, {1u << 19, 1u << 19});
	REQUIRE(compiled);
	CHECK(compiled->root() != 0);
}

TEST_CASE("more groups than the limit are refused")
{
	model::Policy policy{model::Action::deny, {}};
	policy.source_groups.resize(model::group_limit_count + 1, group_of("g", {ipv4(0x0a000000), 24}, {}));
	const auto compiled = policy::compile(policy, surroundings, {});
	REQUIRE_FALSE(compiled);
	CHECK(compiled.error().kind == ErrorKind::resource_exhausted);
}

TEST_CASE("groups beyond the 16 bits of the maps decide, audit and are named like the others")
{
	model::Policy policy{model::Action::deny, {}};
	const auto source_of = [](std::size_t index) {
		return ipv4(0x0a000000 + static_cast<std::uint32_t>(index));
	};
	for (std::size_t index = 0; index < model::groups_per_page + 3; index++)
		policy.source_groups.push_back(group_of(text('g', index), {source_of(index), 32}, {}));
	const auto chosen = {std::size_t{1}, model::groups_per_page - 1, model::groups_per_page,
			     model::groups_per_page + 2};
	for (const std::size_t index : chosen) {
		model::SourceGroup &group = policy.source_groups[index];
		group.rules = {allow_tcp(0, to(servers, 80)), allow_tcp(1, to(servers, 443)),
			       allow_tcp(2, to(servers, 80))};
		group.rules[2].action = model::Action::deny;
		group.rules[2].mode = model::Mode::audit;
		group.default_action = model::Action::deny;
	}
	const auto compiled = compile_timed(policy);
	REQUIRE(compiled);
	const auto named = [&](model::Decider decider) {
		return text(compiled->group_name(decider), '/', compiled->rule_name(decider));
	};
	for (const std::size_t index : chosen) {
		const auto decision = [&](std::uint32_t port) {
			return ask(*compiled, source_of(index), servers, port);
		};
		CHECK(named(model::Decider::of(decision(443))) == text('g', index, "/rule-1"));
		CHECK(named(model::Decider::of(decision(22))) == text('g', index, '/'));
		CHECK(named(model::Decider::of_audit(decision(80))) == text('g', index, "/rule-2"));
	}
	CHECK(policy::unreached(policy, *compiled).empty());
	const std::string tables = policy::export_tables(*compiled);
	CHECK(policy::import_tables(policy, tables, {}));
	model::Policy one_page = policy;
	one_page.source_groups.resize(model::groups_per_page);
	CHECK_FALSE(policy::import_tables(one_page, tables, {})); // as a release that knows no more

	policy.source_groups.back().rules[0].match.dns_hostname = "example.com";
	CHECK(compile_timed(policy).error().what.starts_with("group 'g65536': only the first 65534 groups"));
}
