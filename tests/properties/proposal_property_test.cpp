// A proposal allows the asked connection, changes only what it announces, and yields to a threat feed that
// grows.
#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"
#include "controller/sets/named/test_tables.h"
#include "features/suggest/proposal.h"
#include "policy/dns/connection.h"
#include "policy/sets/lists/feed_lines.h"
#include "policy/sets/lists/test_lists.h"
#include "properties/random.h"

#include <doctest/doctest.h>

namespace neuwerk::suggest {

namespace {

using properties::Random;

constexpr std::uint64_t policy_count = 2000;
constexpr std::uint32_t host_count = 6; // Host N has the name hN.test and the address 192.0.2.N.

std::string random_rule(Random &random, std::uint32_t id)
{
	const std::uint32_t host = random.between(1, host_count);
	return text("{id: r", id, ", action: ", random.pick({"allow", "deny", "deny", "reject"}),
		    random.chance(10) ? ", mode: audit" : "", ", match: {",
		    random.pick<std::string>({text("hosts: [h", host, ".test], "),
					      text("dst_ips: [192.0.2.", host, "], "),
					      "dst_sets: [threats], ", "dst_sets: [ads], ", ""}),
		    random.pick({"", "", "proto: tcp, dst_ports: [443]", "dst_ports: [22]"}), "}}");
}

std::string random_document(Random &random)
{
	std::string out = text("default_policy: ", random.pick({"deny", "deny", "allow"}),
			       "\nsets: [{id: threats, feeds: [threats]}, {id: ads, entries: [h1.test], "
			       "feeds: [ads]}, {id: staff, entries: [10.0.0.3]}]\nsource_groups:\n");
	for (std::uint32_t group = random.between(1, 3); group > 0; group--) {
		out += text("  - {id: g", group, ", mode: ", random.chance(20) ? "audit" : "enforce",
			    ", sources: {",
			    random.pick({"cidrs: [10.0.0.0/24]", "cidrs: [10.0.0.0/8]", "ips: [10.0.0.2]",
					 "ips: [10.0.0.2], sets: [staff]"}),
			    "}, ", random.pick({"", "", "default_action: deny, ", "default_action: allow, "}),
			    random.chance(30) ? "threat_action: deny, " : "", "rules: [");
		for (std::uint32_t rule = random.below(5); rule > 0; rule--)
			out += random_rule(random, rule) + ", ";
		out += "]}\n";
	}
	return out;
}

std::vector<Connection> all_probes()
{
	std::vector<Connection> probes;
	for (const std::uint32_t client : {0x0a000002, 0x0a000003, 0x0a010002})
		for (std::uint32_t host = 1; host <= host_count; host++)
			for (const std::uint16_t port : {22, 443})
				for (const std::string &name : {text('h', host, ".test"), std::string()})
					probes.push_back({{ipv4(client), ipv4(0xc0000200 + host), 6,
							   assumed_source_port, port},
							  name});
	return probes;
}

names::Prediction predicted(const Evaluator &policy, const Connection &probe)
{
	return names::predict(policy.compiled, policy.name_rules, {probe.packet, probe.hostname});
}

bool passes(const Evaluator &policy, const Connection &probe)
{
	return predicted(policy, probe).with_query().verdict == NW_VERDICT_forwarded_in_xdp;
}

bool is_denied_as_threat(const Evaluator &policy, const Connection &probe)
{
	const auto decider = model::Decider::of(predicted(policy, probe).with_query());
	const model::Rule *rule = policy.rule_at(decider);
	return !passes(policy, probe) &&
	       (policy.compiled.rule_name(decider) == model::threat_rule_id ||
		(rule && rule->match.sets && rule->match.sets->destinations.front() == "threats"));
}

struct Proposer : sets::TestTables {
	void list_threats(const std::string &more)
	{
		REQUIRE(feeds.update({{"threats", sets::list_of({"h5.test", "192.0.2.6/32", more},
								sets::FeedHead{.severity = "high"}.json())},
				      {"ads", sets::list_of({"h2.test", "192.0.2.3/32"})}},
				     0));
	}

	[[nodiscard]] Result<Evaluator> load(const std::string &document) const
	{
		const policy::SetBindings bindings = feeds.enforced()->bindings();
		return policy::parse(document, policy::Syntax::yaml)
			.transform([&](const model::Policy &read) {
				return Evaluator{
					read,
					policy::compile(read, {{{ipv4(0x0a000000), 8}}}, {}, bindings)
						.value(),
					bindings};
			});
	}

	void check_others(const Evaluator &before, const Evaluator &after, const NewRule &rule,
			  const Proposal &proposal, bool is_for_client) const
	{
		const Connection &opened = rule.connections.front();
		const bool announces_names = std::ranges::any_of(proposal.notes, [](const std::string &note) {
			return note.contains("stop resolving");
		});
		for (const Connection &probe : probes) {
			if (passes(before, probe) == passes(after, probe))
				continue;
			INFO("changed: ", format_address(probe.packet.source), " to ", probe.description());
			REQUIRE((!is_for_client || probe.packet.source == opened.packet.source));
			if (passes(before, probe))
				REQUIRE((announces_names && !probe.hostname.empty()));
			else if (probe.packet.destination_port !=
				 opened.packet.destination_port) // Only the query was denied.
				REQUIRE((probe.hostname == opened.hostname &&
					 predicted(before, probe).decision.verdict ==
						 NW_VERDICT_forwarded_in_xdp));
			else
				REQUIRE((opened.hostname.empty()
						 ? probe.packet.destination == opened.packet.destination
						 : probe.hostname == opened.hostname));
		}
	}

	// Returns whether there was a proposal.
	bool check(Random random)
	{
		list_threats("other.test");
		const std::string document = random_document(random);
		const Evaluator before = load(document).value();
		const Connection &asked = random.pick(probes);
		const Options options{"", true, true, random.chance(50)};
		Plan plan;
		plan_rules(before, {asked}, options, plan);
		const auto proposal =
			write_proposal(document, before, plan, std::bind_front(&Proposer::load, this));
		REQUIRE_MESSAGE(proposal, proposal.error().what);
		if (plan.rules.empty())
			return false;
		INFO(proposal->document);
		const Evaluator after = load(proposal->document).value();
		REQUIRE(after.allows(asked));
		REQUIRE((asked.hostname != "h5.test" && asked.packet.destination != ipv4(0xc0000206)));
		check_others(before, after, plan.rules.front(), *proposal, options.is_for_client);
		list_threats(asked.hostname.empty() || random.chance(30)
				     ? format_address(asked.packet.destination) + "/32"
				     : asked.hostname);
		for (const Connection &probe : probes)
			if (is_denied_as_threat(before, probe))
				REQUIRE_MESSAGE(!passes(after, probe), format_address(probe.packet.source),
						" to ", probe.description());
		return true;
	}

	const std::vector<Connection> probes = all_probes();
};

} // namespace

TEST_CASE_FIXTURE(Proposer, "a proposal opens what was asked and nothing else")
{
	std::uint64_t proposal_count = 0;
	for (std::uint64_t seed = 1; proposal_count < policy_count; seed++) {
		CAPTURE(seed);
		REQUIRE(seed < 4 * policy_count);
		proposal_count += check(Random(seed)) ? 1 : 0;
	}
}

} // namespace neuwerk::suggest
