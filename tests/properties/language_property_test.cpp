// Checks that a deny opens nothing, and that a converted policy decides as the release that stored it.
#include "policy/conversion.h"
#include "properties/generate.h"
#include "properties/name_appliance.h"
#include "properties/random_documents.h"
#include "properties/shapes.h"

#include <fstream>

namespace neuwerk::properties {

namespace {

constexpr std::uint32_t policy_count = 2000, rounds_per_packet_check = 10;

model::Policy parsed(const std::string &document)
{
	return policy::parse(document, policy::syntax_of(document)).value();
}

policy::CompiledPolicy compiled_from(const model::Policy &written, std::uint32_t round)
{
	return policy::compile(written, document_surroundings, shape_for(round)).value();
}

// As probe_results(), with a digit for each connection: 1 if the SYN passes, plus 2 if the ClientHello does.
std::string packet_results(NameAppliance &appliance, const model::Policy &written,
			   const policy::CompiledPolicy &compiled)
{
	std::string results;
	for (const std::uint32_t server : document_servers) {
		appliance.enforce(
			names::NameRules(compiled.effective(written), {document_surroundings.internal}),
			compiled);
		for (const char *resolved : {"www.a.test", "b.test"}) {
			(void)appliance.dns.resolve(resolved, ipv4(server), 0, ipv4(dataplane::test::client));
			for (const std::uint16_t port : document_ports)
				for (const char *shown : {resolved, "a.test", ""}) {
					const bool connects = appliance.connects(server, port, shown);
					results += static_cast<char>('0' + appliance.has_sent_syn +
								     2 * connects);
				}
		}
	}
	return results;
}

// Returns nothing if no group enforces.
std::optional<model::Policy> with_a_deny(model::Policy written, Random &random, model::Mode mode,
					 bool has_tls)
{
	model::SourceGroup &group = written.source_groups[random.below(written.source_groups.size())];
	const std::string match = random_document_match(random, !written.sets.empty(), has_tls);
	const char *action = random.pick({"deny", "reject"});
	const char *binding = random.pick({"strict", "strict", "loose"});
	model::Rule rule =
		parsed(text("sets: [{id: names, entries: [a.test]}]\nsource_groups: [{id: g, mode: "
			    "enforce, sources: {ips: [10.0.0.5]}, rules: [{id: new, action: ",
			    action, ", match_dns_binding: ", binding, ", match: ", match, "}]}]"))
			.source_groups[0]
			.rules[0];
	rule.mode = mode;
	rule.priority = random.below(8);
	group.rules.push_back(std::move(rule));
	return group.mode == model::Mode::enforce ? std::optional(std::move(written)) : std::nullopt;
}

void require_nothing_new(const std::string &before, const std::string &after, model::Mode mode,
			 int compared_bits = 3)
{
	if (mode == model::Mode::audit)
		REQUIRE(after == before);
	for (std::size_t probe = 0; probe < before.size(); probe++)
		// From 2 to 1, the name has stopped resolving, so the client gets no address to connect to.
		if (after[probe] & ~before[probe] & compared_bits &&
		    !(before[probe] == '2' && after[probe] == '1'))
			FAIL("probe ", probe, " passes now: ", before, " became ", after);
}

bool denies_everything(const model::Policy &policy)
{
	return std::ranges::any_of(policy.source_groups, [](const model::SourceGroup &group) {
		return group.rules.back().id == "new" && group.rules.back().match == model::Match();
	});
}

} // namespace

TEST_CASE(
	"a deny or reject rule in an enforcing group opens nothing, and in audit mode it changes no verdict")
{
	NameAppliance appliance;
	std::uint32_t closing_count = 0;
	for (std::uint32_t round = 0, seed = 0; round < policy_count; seed++) {
		Random random(seed_of_the_run() + seed);
		const bool uses_packets =
			round % rounds_per_packet_check == 0; // This appliance has no proxy.
		const std::string yaml = random_document(random, !uses_packets);
		const model::Mode mode = random.pick({model::Mode::audit, model::Mode::enforce});
		const model::Policy before = parsed(yaml);
		const auto after = with_a_deny(before, random, mode, !uses_packets);
		if (!after)
			continue;
		INFO(policy::to_json(*after));
		const auto then = compiled_from(before, seed), now = compiled_from(*after, seed);
		const std::string old_results = probe_results(before, then),
				  results = probe_results(*after, now);
		// A deny of everything also ends the search for a later rule that keeps a name from
		// resolving.
		require_nothing_new(old_results, results, mode, denies_everything(*after) ? 1 : 3);
		closing_count += results != old_results;
		if (uses_packets)
			require_nothing_new(packet_results(appliance, before, then),
					    packet_results(appliance, *after, now), mode);
		round++;
	}
	CHECK(closing_count > policy_count / 10);
}

TEST_CASE("a converted policy gives the verdicts of release a7187f3e, in either stored form")
{
	std::ifstream recorded(NW_LANGUAGE_1_VERDICTS);
	std::uint32_t seed = 0, unconverted_difference_count = 0;
	for (std::uint32_t expected = 0; recorded >> expected; seed++) {
		Random random(seed);
		const std::string yaml = random_document(random, true), converted = policy::from_stored(yaml);
		INFO(yaml, converted);
		const auto digest = [&](const model::Policy &written) {
			return digest_of(probe_results(written, compiled_from(written, seed)));
		};
		const model::Policy written = parsed(converted);
		REQUIRE(digest(written) == expected);
		unconverted_difference_count += digest(parsed(yaml)) != expected;
		REQUIRE(policy::accept(converted, policy::Syntax::json, {}));
		REQUIRE(policy::from_stored(policy::to_stored(converted)) == converted);
		REQUIRE(parsed(policy::from_stored(policy::to_stored(converted, 1))) == written);
		const std::string shown = policy::yaml_with_conversions(yaml, converted);
		REQUIRE(shown.starts_with("# a comment\n"));
		REQUIRE(parsed(shown) == written);
		REQUIRE(parsed(policy::yaml_with_conversions(policy::yaml_in_language_1(shown), converted)) ==
			written);
	}
	CHECK(seed == policy_count);
	CHECK(unconverted_difference_count > policy_count / 10);
}

TEST_CASE("the packets of a converted policy agree with its predicted verdicts")
{
	NameAppliance appliance;
	for (std::uint32_t round = 0; round < policy_count / rounds_per_packet_check; round++) {
		Random random(seed_of_the_run() + round);
		const std::string yaml = random_document(random, false);
		INFO(yaml);
		const model::Policy written = parsed(round % 2 ? policy::from_stored(yaml) : yaml);
		const auto compiled = compiled_from(written, round / 2);
		const names::NameRules rules(compiled.effective(written), {document_surroundings.internal});
		const Address client = ipv4(dataplane::test::client);
		const std::uint32_t server = document_servers[random.below(document_servers.size())];
		const char *name = document_names[random.below(document_names.size())];
		appliance.enforce(rules, compiled);
		if (names::test::rcode_of(appliance.dns.resolve(name, ipv4(server), 0, client)) !=
		    names::Rcode::ok)
			continue;
		for (const std::uint16_t port : document_ports)
			for (const bool hides_name : {false, true}) {
				INFO(name, ':', port, " at ", server, ", hidden: ", hides_name);
				const names::Attempt attempt{
					.packet = {client, ipv4(server), NW_PROTOCOL_TCP, 1, port},
					.name = name,
					.hides_name = hides_name};
				REQUIRE(appliance.connects(server, port, hides_name ? "" : name) ==
					(names::predict(compiled, rules, attempt).decision.verdict ==
					 NW_VERDICT_forwarded_in_xdp));
			}
	}
}

} // namespace neuwerk::properties
