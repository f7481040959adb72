// Makes documents that use every kind of rule whose meaning differs between the versions of the language.
//
// It uses only what release a7187f3e has too. That release computed language-1-verdicts.txt with this file,
// so a change here needs a new recording.
#pragma once

#include "abi/verdict.h"
#include "base/text.h"
#include "path/packet.h"
#include "policy/dns/connection.h"
#include "properties/random.h"

#include <array>

namespace neuwerk::properties {

inline const policy::Surroundings document_surroundings{{{ipv4(0x0a000000), 8}},
							{.checks_server_names = true}};
inline constexpr std::array document_names{"a.test", "www.a.test", "b.test", "other.test"};
inline constexpr std::array<std::uint32_t, 2> document_servers{0xc6336401, 0xac100509}; // public, private
inline constexpr std::array<std::uint16_t, 3> document_ports{22, 80, 443};

// Each call of `random` is a statement, because compilers evaluate arguments in different orders.
inline std::string random_document_match(Random &random, bool has_hosts, bool has_tls)
{
	std::string match;
	if (random.chance(55))
		match +=
			has_hosts && random.chance(70)
				? random.pick({"hosts: [a.test], ", "hosts: ['*.a.test', b.test], ",
					       "hosts: [.a.test], ", "hosts: ['*'], ", "dst_sets: [names], "})
				: random.pick({"dns_hostname: '^a\\.test$', ", "dns_hostname: 'a\\.test$', ",
					       "dns_hostname: '.', "});
	if (random.chance(20))
		match += random.pick({"dst_cidrs: [198.51.100.0/24], ", "dst_cidrs: [172.16.0.0/12], "});
	if (random.chance(50))
		match += random.pick(
			{"dst_ports: [443], ", "proto: tcp, dst_ports: [22, 443], ", "dst_ports: [80], "});
	if (has_tls && random.chance(25))
		match += random.pick(
			{"tls: {sni: [a.test]}, ", "tls: {sni: [b.test], server_cn: [b.test]}, ",
			 "tls: {mode: intercept, http: {request: {methods: [GET]}}}, ",
			 "tls: {mode: intercept, http: {request: {headers: {deny_present: [x-key]}}}}, "});
	return '{' + match + '}';
}

// It is valid in language 1. All priorities are even.
inline std::string random_document(Random &random, bool has_tls)
{
	const bool has_hosts = random.chance(70);
	std::string yaml =
		text("# a comment\ndefault_policy: ", random.pick({"deny", "deny", "allow"}), '\n');
	yaml += random.pick({"", "", "", "match_dns_binding: strict\n", "dns_order: packet\n"});
	yaml += has_hosts ? "sets: [{id: names, entries: ['*.a.test', 198.51.100.1]}]\n" : "";
	yaml += "source_groups:\n";
	for (std::uint32_t group = random.between(1, 3); group > 0; group--) {
		yaml += text("- id: g", group, "\n  mode: ", random.chance(80) ? "enforce" : "audit", '\n');
		yaml += text("  sources: {cidrs: [",
			     random.pick({"10.0.0.0/8", "10.0.0.0/24", "10.0.1.0/24"}), "]}\n");
		yaml += random.pick({"", "", "  default_action: deny\n", "  default_action: allow\n"});
		yaml += "  rules:\n";
		for (std::uint32_t rule = random.between(1, 4); rule > 0; rule--) {
			yaml += text("  - {id: r", rule, ", priority: ", 2 * random.below(4));
			yaml += text(", action: ", random.pick({"allow", "allow", "deny", "reject"}));
			yaml += random.pick({"", "", "", ", mode: audit", ", mode: enforce"});
			yaml += text(", match: ", random_document_match(random, has_hosts, has_tls), "}\n");
		}
	}
	return yaml;
}

// Returns a digit for each probe: 1 if its packets pass, plus 2 if its name resolves.
inline std::string probe_results(const model::Policy &written, const policy::CompiledPolicy &compiled)
{
	const names::NameRules rules(compiled.effective(written), {document_surroundings.internal});
	const model::HttpCall get, post{.method = "POST", .headers = {{"x-key", "1"}}};
	std::string results;
	const auto probe = [&](const names::Attempt &attempt) {
		const names::Prediction found = names::predict(compiled, rules, attempt);
		results += static_cast<char>('0' + (found.decision.verdict == NW_VERDICT_forwarded_in_xdp) +
					     2 * (found.query && found.query->is_allowed));
	};
	for (const std::uint32_t server : document_servers)
		for (const std::uint16_t port : document_ports) {
			const model::Packet tcp{ipv4(0x0a000005), ipv4(server), NW_PROTOCOL_TCP, 1, port};
			model::Packet udp = tcp;
			udp.protocol = NW_PROTOCOL_UDP;
			probe({tcp});
			probe({udp});
			for (const char *name : document_names) {
				probe({udp, name});
				probe({tcp, name, &get});
				probe({tcp, name, &post});
			}
		}
	return results;
}

inline std::uint32_t digest_of(std::string_view results)
{
	std::uint64_t digest = 0;
	for (const char result : results)
		digest = Random(digest + static_cast<std::uint8_t>(result)).bits();
	return static_cast<std::uint32_t>(digest % 100'000);
}

} // namespace neuwerk::properties
