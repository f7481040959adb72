// Tests that packing a policy loses nothing.
#include "controller/policy/packable_policy.h"

#include "policy/policy.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("a packed policy returns with every field, and counts its rules meanwhile")
{
	model::Policy policy = policy::parse(R"(
sets: [{id: web, entries: [192.0.2.0/24]}]
source_groups:
- {id: empty, mode: enforce, sources: {cidrs: [10.1.0.0/16]}}
- id: clients
  mode: enforce
  sources: {cidrs: [10.0.0.0/16]}
  rules:
  - {id: a, action: reject, priority: 7, expires: "2030-01-01T00:00:00Z", match: {dst_sets: [web]}}
  - {id: b, action: deny, mode: audit, match: {proto: icmp, icmp_types: [3, 8], icmp_codes: [0]}}
  - {id: c, action: allow, match: {hosts: [example.com, example.org], proto: [tcp, udp], src_ports: [1-9]}}
  - {id: d, action: allow, match: {dns_hostname: ^a$, dst_cidrs: ["2001:db8::/32"]}}
  - {id: e, action: allow, match: {tls: {sni: {exact: [example.com]}}}}
  - {id: f, action: allow, match: {tls: {sni: {exact: [example.org]}}}}
  - {id: g, action: allow, match: {internal: true}}
)",
					     policy::Syntax::yaml)
				       .value();
	model::Rule &last = policy.source_groups[1].rules.back();
	last.id.assign(255, 'g');
	last.match.destination_ports.assign(300, {80, 81});
	PackablePolicy packable(policy);
	packable.pack();
	packable.pack();
	CHECK(packable.rule_count() == 7);
	CHECK(packable.get() == policy);
	CHECK(packable.rule_count() == 7);
	CHECK_FALSE(packable.get().source_groups[1].rules[0].priority_is_place.is_so);
	CHECK(packable.get().source_groups[1].rules[1].priority_is_place.is_so);
}
