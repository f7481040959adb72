// Whenever a connection changes its verdict between two random policies, the review has a change that covers
// it.
#include "abi/verdict.h"
#include "base/address.h"
#include "controller/sets/named/test_tables.h"
#include "policy/access/access.h"
#include "policy/dns/connection.h"
#include "policy/hosts/hosts.h"
#include "policy/sets/lists/test_lists.h"
#include "properties/generate.h"
#include "properties/random.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::access_review;
using properties::Random;

namespace {

constexpr std::size_t pair_count = 2000, probe_count = 200;

using Texts = std::vector<std::string>;
const Texts sources{"10.0.0.0/16", "10.0.1.0/24", "10.0.1.128/25", "10.0.2.0/24", "10.0.1.7/32", "fd00::/64"};
const Texts clients{"10.0.0.9", "10.0.1.6", "10.0.1.7", "10.0.1.255",
		    "10.0.2.0", "10.9.0.1", "fd00::5",  "fd01::5"};
const Texts networks{"192.0.2.0/24",      "192.0.2.64/26", "192.0.2.70/32",  "198.51.100.0/25",
		     "198.51.100.128/25", "2001:db8::/32", "2001:db8:1::/48"};
const Texts servers{"192.0.2.0",      "192.0.2.70",     "192.0.2.127", "192.0.2.128",
		    "198.51.100.127", "198.51.100.128", "203.0.113.9", "10.0.2.9"};
const Texts servers6{"2001:db8::1", "2001:db8:1::1", "2001:db9::1"};
const Texts hostnames{"a.test",   "*.a.test",   ".b.test", "x.a.test",
		      "x.b.test", "*.x.b.test", "c.test",  "d.test"};
const Texts asked_names{"",         "",           "",         "a.test", "x.a.test", "y.a.test", "b.test",
			"x.b.test", "y.x.b.test", "z.b.test", "c.test", "d.test",   "e.test"};
const Texts port_lists{"22", "80", "443", "53", "400-500", "8000-8099"};
const Texts destination_sets{"listed", "first", "second"};

std::string some_of(Random &random, const Texts &values)
{
	std::set<std::string> chosen{random.pick(values)};
	while (random.chance(40))
		chosen.insert(random.pick(values));
	std::string list;
	for (const std::string &value : chosen)
		list += text(list.empty() ? "'" : ", '", value, '\'');
	return '[' + list + ']';
}

std::string random_rule(Random &random)
{
	const std::uint32_t kind = random.below(20);
	std::string match = kind < 5    ? "hosts: " + some_of(random, hostnames)
			    : kind < 6  ? "hosts: ['*']"
			    : kind < 9  ? "dst_cidrs: " + some_of(random, networks)
			    : kind < 15 ? "dst_sets: " + some_of(random, destination_sets)
			    : kind < 16 ? text("hosts: ", some_of(random, hostnames),
					       ", dst_cidrs: ", some_of(random, networks))
			    : kind < 17 ? "dns_hostname: '^c\\.test$'"
			    : kind < 18 ? "internal: true"
					: "dst_cidrs: ['0.0.0.0/0', '::/0']";
	if (kind < 5 && random.chance(15))
		match += random.pick({", tls: {mode: intercept, http: {request: {methods: [GET]}}}",
				      ", tls: {mode: metadata, sni: {exact: [x.a.test]}}"});
	else if (random.chance(55))
		match += text(", proto: ", random.pick({"tcp", "tcp", "udp"}),
			      kind != 16 && random.chance(25) ? ", dst_port_sets: [ports]"
							      : ", dst_ports: " + some_of(random, port_lists),
			      random.chance(10) ? ", src_ports: ['1-1023']" : "");
	else if (random.chance(20))
		match += random.pick({", proto: icmp", ", proto: icmp, icmp_types: [8]", ", proto: udp"});
	return text("action: ", random.pick({"allow", "allow", "deny"}),
		    random.chance(10) ? ", mode: audit" : "", random.chance(8) ? ", enabled: false" : "",
		    ", match: {", match, '}');
}

std::string random_group(Random &random)
{
	return text("mode: ", random.chance(15) ? "audit" : "enforce",
		    random.pick({"", "", ", default_action: allow", ", default_action: deny"}),
		    random.chance(15) ? ", any_resolver: true" : "", ", sources: {",
		    random.chance(25) ? "sets: [clients]" : "cidrs: " + some_of(random, sources), '}');
}

std::string random_inbound(Random &random)
{
	return text(random.chance(40) ? "from_sets: [listed_networks]"
				      : "from: " + some_of(random, {"192.0.2.0/24", "192.0.2.64/26",
								    "198.51.100.0/25"}),
		    ", proto: tcp, ports: [", random.pick({"22", "443", "'8000-8099'"}), "], ",
		    random.pick({"forward_to: 10.0.2.9", "forward_to: '10.0.2.8:1000'", "to: [10.0.2.0/24]",
				 "action: deny"}));
}

// Each part of a document comes from its own seed, so that a mutation changes only that part.
struct Genes {
	static constexpr std::size_t group_count = 3, rule_count = 4, first_of_groups = 7;

	explicit Genes(Random &random)
	{
		std::ranges::generate(seeds, [&] { return random.bits(); });
	}

	[[nodiscard]] std::string document() const
	{
		const auto part = [&](std::size_t index, const auto &make) {
			Random random(seeds.at(index));
			return std::string(make(random));
		};
		const auto list = [&](std::size_t index, const Texts &values) {
			return part(index, [&](Random &random) { return some_of(random, values); });
		};
		Texts mixed = networks;
		mixed.insert(mixed.end(), hostnames.begin(), hostnames.end());
		std::string out = text("default_policy: ", seeds[0] % 4 == 0 ? "allow" : "deny",
				       "\nsets:\n- {id: listed, entries: ", list(1, mixed),
				       "}\n- {id: ports, entries: ", list(2, port_lists),
				       "}\n- {id: clients, entries: ", list(3, sources),
				       seeds[3] % 2 ? ", feeds: [hosts]" : "", "}\n- {id: first, feeds: [",
				       seeds[4] % 3 ? "one" : "two",
				       "]}\n- {id: second, feeds: [two]}\n- {id: listed_networks, entries: ",
				       list(5, networks), "}\n");
		if (seeds[6] % 2)
			out += text("inbound: [{id: i, ", part(6, random_inbound), "}]\n");
		out += "source_groups:\n";
		for (std::size_t index = first_of_groups; index < seeds.size(); index++)
			if ((index - first_of_groups) % (rule_count + 1) == 0)
				out += text(index == first_of_groups ? "" : "]}\n", "- {id: g", index, ", ",
					    part(index, random_group), ", rules: [");
			else if (seeds.at(index) % 4 != 0)
				out += text("{id: r", index, ", ", part(index, random_rule), "},\n  ");
		return out + "]}\n";
	}

	std::array<std::uint64_t, first_of_groups + group_count *(rule_count + 1)> seeds{};
};

sets::Lists random_feeds(Random &random)
{
	sets::Lists feeds{{"hosts", sets::list_of({random.pick(sources)})}};
	for (const char *name : {"one", "two"}) {
		std::vector<std::string> lines;
		for (const Texts *values : {&networks, &hostnames})
			for (const std::string &value : *values) {
				if (!random.chance(30))
					continue;
				const sets::FeedLine line{.target = value,
							  .ports = random.chance(15) ? "443/" : "",
							  .is_exception =
								  values == &hostnames && random.chance(15)};
				line.append_to(lines.emplace_back());
				lines.back().pop_back();
			}
		feeds[name] = sets::list_of(lines, sets::FeedHead{.ports = {"443/"}}.json());
	}
	return feeds;
}

struct Version {
	Version(const std::string &document, const policy::SetBindings &bindings)
	    : policy(parsed(document)),
	      compiled(policy::compile(
			       policy,
			       {{parse_network("10.0.0.0/8").value(), parse_network("fd00::/8").value()}}, {},
			       bindings)
			       .value()),
	      rules(policy, compiled)
	{
	}
	static model::Policy parsed(const std::string &document)
	{
		auto policy = policy::parse(document, policy::Syntax::yaml);
		REQUIRE_MESSAGE(policy, policy.error().what);
		return std::move(*policy);
	}

	model::Policy policy;
	policy::CompiledPolicy compiled;
	names::NameRules rules;
};

struct Probe {
	model::Packet packet;
	std::string name;
	Direction direction;

	[[nodiscard]] nw_decision decision(const Version &version) const
	{
		if (direction != Direction::outbound)
			return policy::walk_inbound(version.compiled, packet,
						    direction == Direction::forwarded);
		return names::predict(version.compiled, version.rules, {packet, name}).with_query();
	}
	// Returns whether the connection is decrypted, and whether a GET and a POST pass.
	[[nodiscard]] std::array<bool, 3> inspection(const Version &version) const
	{
		const auto passes = [&](const char *method) {
			const model::HttpCall call{packet.destination_port != 80, method};
			return names::predict(version.compiled, version.rules, {packet, name, &call})
				       .decision.verdict == NW_VERDICT_forwarded_in_xdp;
		};
		if (direction != Direction::outbound ||
		    decision(version).verdict != NW_VERDICT_forwarded_in_xdp)
			return {false, true, true};
		return {names::predict(version.compiled, version.rules, {packet, name}).is_intercepted,
			passes("GET"), passes("POST")};
	}
	[[nodiscard]] bool has(Effect wanted, const Version &from, const Version &to) const
	{
		if (wanted != Effect::inspects)
			return effect(from, to) == wanted;
		return decision(to).verdict == NW_VERDICT_forwarded_in_xdp &&
		       inspection(from) != inspection(to);
	}
	[[nodiscard]] std::optional<Effect> effect(const Version &from, const Version &to) const
	{
		const nw_decision then = decision(from), now = decision(to);
		const bool passes = now.verdict == NW_VERDICT_forwarded_in_xdp;
		if (passes != (then.verdict == NW_VERDICT_forwarded_in_xdp))
			return passes ? Effect::opens : Effect::closes;
		return from.compiled.target_of(then, 0) != to.compiled.target_of(now, 0)
			       ? std::optional(Effect::redirects)
			       : std::nullopt;
	}
};

Probe random_probe(Random &random)
{
	Probe probe{{parse_address(random.pick(clients)).value(),
		     {},
		     random.pick<std::uint8_t>({6, 6, 6, 17, 1}),
		     random.pick<std::uint16_t>({1023, 1024, 50000}),
		     random.pick<std::uint16_t>({22, 53, 80, 81, 399, 400, 443, 443, 500, 8099, 8100})},
		    random.pick(asked_names),
		    Direction::outbound};
	model::Packet &packet = probe.packet;
	packet.destination =
		random.chance(30)
			? model::placeholder_for(packet.source)
			: parse_address(random.pick(packet.source.is_ipv4() ? servers : servers6)).value();
	if (packet.protocol == 1) {
		packet.protocol = packet.source.is_ipv4() ? 1 : 58;
		packet.destination_port = 0;
		packet.icmp_type = random.pick<std::uint8_t>({8, 13, 128});
	} else if (packet.source.is_ipv4() && random.chance(15)) {
		std::swap(packet.source, packet.destination);
		probe = {packet, "", random.pick({Direction::forwarded, Direction::routed})};
	}
	return probe;
}

bool has(const Ranges &ranges, Number value)
{
	return std::ranges::any_of(
		ranges, [&](const Range &range) { return range.first <= value && value <= range.last; });
}

// A name is more specific than a wildcard, and a long wildcard more than a short one.
std::size_t specificity(const Texts &entries, const std::string &name)
{
	std::size_t best = 0;
	for (const std::string &entry : entries)
		if (!name.empty() && hosts::covers(entry, name))
			best = std::max(best, entry == name ? SIZE_MAX : entry.size());
	return best;
}

bool covers(const Change &change, const Probe &probe)
{
	const model::Packet &packet = probe.packet;
	const auto &[addresses, names, excepted] = change.destinations;
	const bool is_icmp = packet.protocol == 1 || packet.protocol == 58;
	const Number address = number_of(packet.destination);
	const bool has_name =
		specificity(names, probe.name) > specificity(excepted, probe.name) &&
		(change.traffic.resolved_to.empty() || has(change.traffic.resolved_to, address));
	return change.traffic.direction == probe.direction && has(change.clients, number_of(packet.source)) &&
	       (has_name || has(addresses, address)) &&
	       has(change.traffic.services, is_icmp ? 1 << 16 | packet.icmp_type << 8
						    : packet.protocol << 16 | packet.destination_port) &&
	       (probe.direction != Direction::outbound ||
		has(change.traffic.source_ports, packet.source_port));
}

// Returns whether the verdict has changed.
bool check_probe(const Probe &probe, const Version &from, const Version &to, const Changes &changes)
{
	const model::Packet &packet = probe.packet;
	INFO(format_address(packet.source), ':', packet.source_port, " to '", probe.name, "' at ",
	     format_address(packet.destination), ' ', int{packet.protocol}, '/', packet.destination_port,
	     " type ", int{packet.icmp_type});
	const std::optional<Effect> effect = probe.effect(from, to);
	bool is_covered = false, is_inspection_covered = false;
	for (const Change &change : changes.items) {
		if (!covers(change, probe))
			continue;
		is_covered |= change.traffic.effect == effect;
		is_inspection_covered |= change.traffic.effect == Effect::inspects;
		// A sentence must also be true, unless a name and an address both have a say.
		const bool is_plain =
			probe.name.empty() || (packet.destination == model::placeholder_for(packet.source) &&
					       change.destinations.addresses.empty());
		if (is_plain && !probe.has(change.traffic.effect, from, to))
			FAIL("this is not true: ", change.sentence);
	}
	if (effect && !is_covered)
		FAIL("no change covers this connection");
	if (!is_inspection_covered && probe.has(Effect::inspects, from, to))
		FAIL("no change covers the inspection of this connection");
	return effect.has_value();
}

} // namespace

TEST_CASE("the review covers every connection whose verdict changes, and no other")
{
	std::size_t changed_count = 0, cut_count = 0, feed_count = 0, inspection_count = 0;
	sets::TestTables tables;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + pair_count; seed++) {
		Random random(seed);
		const sets::Lists feeds = random_feeds(random);
		REQUIRE(tables.feeds.update(feeds, 0));
		tables.feeds.erase_unused();
		tables.clock.advance(std::chrono::hours(1));
		Genes genes(random);
		const std::string before = genes.document();
		for (std::uint32_t count = random.between(1, 4); count > 0; count--)
			genes.seeds.at(random.below(genes.seeds.size())) = random.bits();
		if (random.chance(30)) // Two rules of the first group swap their places.
			std::swap(genes.seeds[Genes::first_of_groups + 1],
				  genes.seeds[Genes::first_of_groups + 3]);
		const std::string after = genes.document();
		INFO("seed ", seed, "\n", before, "\n", after);
		const policy::SetBindings bindings = tables.feeds.enforced()->bindings();
		const Version from(before, bindings), to(after, bindings);
		const Changes changes = access_changes({from.policy, from.compiled, from.rules},
						       {to.policy, to.compiled, to.rules}, feeds);
		for (const Change &change : changes.items) {
			const Probe example{change.example, change.example_name, change.traffic.direction};
			REQUIRE_MESSAGE(example.has(change.traffic.effect, from, to), change.sentence);
			inspection_count += change.traffic.effect == Effect::inspects;
			feed_count += change.sentence.contains("feed ");
		}
		cut_count += !changes.is_complete;
		for (std::size_t count = 0; count < probe_count && changes.is_complete; count++)
			changed_count += check_probe(random_probe(random), from, to, changes);
	}
	MESSAGE(changed_count, " probes changed; ", cut_count, " reviews were incomplete");
	CHECK(changed_count > 5 * pair_count);
	CHECK(feed_count > pair_count / 10);
	CHECK(inspection_count > pair_count / 100);
	CHECK(cut_count < pair_count / 100);
}
