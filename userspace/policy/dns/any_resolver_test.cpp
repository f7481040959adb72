// Tests which names are resolved ahead of time, and which wildcards get a warning.
#include "policy/dns/any_resolver.h"

#include "base/text.h"
#include "policy/dns/review.h"

#include <doctest/doctest.h>

namespace neuwerk::names {

namespace {

using Texts = std::vector<std::string>;

model::Policy cloud_policy(std::string_view rules, std::string_view earlier_groups = "")
{
	const auto read = policy::parse(text("source_groups: [", earlier_groups,
					     "{id: apps, mode: enforce, any_resolver: true, sources: {cidrs: "
					     "[10.0.0.0/24, 'fd00::/64']}, rules: [",
					     rules, "]}]"),
					policy::Syntax::yaml);
	REQUIRE_MESSAGE(read, read.error().what);
	return *read;
}

PrefetchList list_for(const model::Policy &policy, const PrefetchOptions &options = {})
{
	return prefetch_list_of(policy, NameRules(policy), options);
}

Texts lookups_in(const PrefetchList &list)
{
	Texts found;
	for (const auto &[name, each] : list.names)
		found.push_back(text(name, each.needs_ipv4 ? " A" : "", each.needs_ipv6 ? " AAAA" : ""));
	return found;
}

constexpr const char *mixed_rules =
	"{id: ssh, action: allow, match: {hosts: [git.a.test, .b.test, '*.c.test'], dst_ports: [22]}},"
	"{id: web, action: allow, match: {hosts: [www.a.test], dst_ports: [80, 443]}},"
	"{id: tls, action: allow, match: {hosts: [imap.a.test], dst_ports: [993], tls: {sni: "
	"[imap.a.test]}}},"
	"{id: vpn, action: allow, match: {hosts: [vpn.a.test], proto: udp, dst_ports: [443]}},"
	"{id: db, action: allow, match: {hosts: ['*.b.test', 'g*.a.test'], dst_ports: [5432]}},"
	"{id: bad, action: deny, match: {hosts: [bad.test, '*.bad.test']}}";

} // namespace

TEST_CASE("exact names are resolved ahead of time unless their rule matches only traffic with a name")
{
	const PrefetchList list = list_for(cloud_policy(mixed_rules));
	CHECK(lookups_in(list) == Texts{"b.test A", "bad.test A", "git.a.test A", "vpn.a.test A"});
	CHECK(list.opened_rules == Texts{"apps/db", "apps/ssh", "apps/vpn"});
	CHECK(list.denying_rules == Texts{"apps/bad"});

	model::Policy without = cloud_policy(mixed_rules);
	without.source_groups[0].takes_any_resolver = false;
	CHECK(list_for(without).names.empty());
}

TEST_CASE("IPv6 addresses are resolved too if the node forwards IPv6")
{
	const model::Policy policy =
		cloud_policy("{id: web, action: allow, match: {hosts: [www.a.test], dst_ports: [443]}},"
			     "{id: ssh, action: allow, match: {hosts: [git.a.test], dst_ports: [22]}}");
	CHECK(lookups_in(list_for(policy, {.forwards_ipv6 = true})) == Texts{"git.a.test A AAAA"});
}

TEST_CASE("an earlier group that denies every name records the addresses too")
{
	const PrefetchList list = list_for(
		cloud_policy("{id: ssh, action: allow, match: {hosts: [git.a.test], dst_ports: [22]}}",
			     "{id: locked, mode: enforce, sources: {cidrs: [10.0.0.8/29]}, rules: "
			     "[{id: none, action: deny, match: {hosts: ['*']}}]},"));
	CHECK(list.names.at("git.a.test").groups == std::vector<model::GroupNumber>{1, 0});
}

TEST_CASE("at the limit, the names of deny rules are left out first")
{
	model::Policy policy = cloud_policy("{id: bad, action: deny, match: {hosts: [bad.test]}},"
					    "{id: ssh, action: allow, match: {hosts: [git.a.test]}}");
	for (std::size_t count = 1; count < PrefetchList::limit_count; count++)
		policy.source_groups[0].rules[0].match.hosts.push_back(text('n', count, ".bad.test"));
	const PrefetchList list = list_for(policy);
	CHECK(list.is_cut);
	CHECK(list.names.size() == PrefetchList::limit_count);
	CHECK(list.names.contains("git.a.test"));
}

TEST_CASE("only an audited deny of a group with any_resolver makes the poller read the name")
{
	const auto reads_name = [](const model::Policy &policy, std::uint32_t client) {
		const auto compiled = policy::compile(policy, {{{ipv4(0x0a000000), 8}}}, {}).value();
		const model::Packet packet{ipv4(client), ipv4(0xc0000201), 6, 40000, 443};
		return (policy::walk(compiled, packet, {}).flags & NW_DECISION_CHECKS_NAME) != 0;
	};
	constexpr std::uint32_t member = 0x0a000002, other = 0x0a000102;
	CHECK(reads_name(
		cloud_policy("{id: rest, action: deny, mode: audit, allow_in_audit: true, match: {}}"),
		member));
	CHECK_FALSE(reads_name(cloud_policy("{id: rest, action: deny, match: {}}"), member));
	model::Policy audited = cloud_policy("");
	audited.default_mode = model::Mode::audit;
	CHECK(reads_name(audited, member));
	CHECK_FALSE(reads_name(audited, other));
}

TEST_CASE("a wildcard gets a warning if its rule is also for traffic without a name")
{
	Texts paths;
	for (const policy::Warning &warning : review(cloud_policy(mixed_rules), {true, false}))
		if (warning.what.starts_with("with any_resolver, the wildcard"))
			paths.push_back(warning.path);
	CHECK(paths ==
	      Texts{"source_groups[0].rules[0].match.hosts", "source_groups[0].rules[4].match.hosts"});
}

} // namespace neuwerk::names
