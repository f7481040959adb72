// Assigns grant sets (abi/grant.h) to the rules of a group, and evaluates packets to granted destinations.
#pragma once

#include "policy/model/order.h"
#include "policy/policy.h"

namespace neuwerk::policy {

// A rule with match.tls has a grant set too, because the addresses and ports alone do not decide it.
[[nodiscard]] bool has_grant_set(const model::Rule &rule);
[[nodiscard]] bool has_tls(const model::Rule &rule);
// The rules of a group that have a grant set of their own, as indices in document order. Set 1 is the first.
// A rule with guards occurs twice. Its second set has its hosts, but never an address.
[[nodiscard]] std::vector<std::uint32_t> strict_rules_of(const model::SourceGroup &group);
[[nodiscard]] bool has_name_rules(const model::SourceGroup &group);

[[nodiscard]] bool has_rule(const model::Policy &policy, bool (*wanted)(const model::Rule &));
[[nodiscard]] bool uses_any_resolver(const model::Policy &policy);
[[nodiscard]] bool denies_hosts(const model::Rule &rule);
[[nodiscard]] bool has_any_destination(const model::Match &match); // of one family at least
// Whether DNS queries are evaluated in the order of packets, and not by the client's first group alone.
[[nodiscard]] bool has_packet_order(const model::Policy &policy);
[[nodiscard]] bool needs_packet_order(const model::Policy &policy); // whatever dns_order says

[[nodiscard]] bool is_exact_host(std::string_view entry); // of match.hosts: no wildcard, and no feed
// Whether the rule has a wildcard or a feed, and no key that lets these open private addresses.
[[nodiscard]] bool opens_only_public(const model::Rule &rule);
[[nodiscard]] std::vector<std::string> exact_names_of(const model::Match &match); // ascending
// Whether an allow by name matches a ClientHello without a server name on port 443.
[[nodiscard]] bool admits_nameless_hello(const model::Rule &rule);

// The values are group << 16 | grant set. The index also has the marks of hosts/marks.h.
[[nodiscard]] std::string hosts_index_of(const model::Policy &policy,
					 std::span<const std::string> private_domains = {});

// As walk() of policy.h, when `is_granted` says which sets hold the destination. A connection that can reach
// a TLS rule gets an allow that names no rule and has NW_DECISION_HAS_TLS: inspection/ evaluates it.
[[nodiscard]] nw_decision walk(const CompiledPolicy &policy, const model::Packet &query,
			       const IsGranted &is_granted);

} // namespace neuwerk::policy
