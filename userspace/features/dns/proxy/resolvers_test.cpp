// Tests what caching and validating resolvers need: alias targets, parent zones and unchanged answers.
#include "features/dns/proxy/journal.h"
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

constexpr Address guest = ipv4(0x0a010002);

Rcode resolve_alias(World &world, const char *name, const char *target, Address address)
{
	return rcode_of(world.exchange(
		query(name), {record(name, cname, wire_name(target)), address_record(target, address, 0)}));
}

} // namespace

TEST_CASE("the exact target of an alias resolves for its group while the alias may be cached")
{
	World world;
	const std::string rule = hosts_rule("allow", "www.example"),
			  groups = group(rule + hosts_rule("deny", "*")) +
				   group(rule, "guests", "10.1.0.0/24");
	world.enforce(groups);
	CHECK(rcode_of(world.resolve("edge.cdn", web)) == Rcode::nxdomain);
	CHECK(resolve_alias(world, "www.example", "Edge.cdn", web) == Rcode::ok);
	world.enforce(groups);
	world.wait(299s);
	CHECK(rcode_of(world.resolve("edge.cdn", other_web)) == Rcode::ok);
	CHECK(world.is_granted(other_web, 0, 1));
	CHECK(world.grants.name_of(other_web) == "www.example");
	CHECK(rcode_of(world.resolve("x.edge.cdn", web)) == Rcode::nxdomain);
	CHECK(rcode_of(world.resolve("edge.cdn", web, 300, guest)) == Rcode::nxdomain);
	world.wait(32s);
	CHECK(rcode_of(world.resolve("edge.cdn", web)) == Rcode::nxdomain);
}

TEST_CASE("two names with one target share the addresses that a resolver has cached for it")
{
	World world;
	world.enforce(group(hosts_rule("allow", "a.example") + hosts_rule("allow", "b.example")));
	resolve_alias(world, "a.example", "edge.cdn", web);
	resolve_alias(world, "b.example", "edge.cdn", other_web);
	CHECK(world.is_granted(web, 0, 2));
	CHECK(world.is_granted(other_web, 0, 1));
}

TEST_CASE("a denied target closes its alias, until the name points elsewhere")
{
	World world;
	world.enforce(group(hosts_rule("allow", "a.example")));
	resolve_alias(world, "a.example", "x.tracker.test", web);
	world.enforce(group(hosts_rule("allow", "a.example") + hosts_rule("deny", ".tracker.test")));
	CHECK_FALSE(world.is_granted(web, 0, 1));
	CHECK(rcode_of(world.resolve("x.tracker.test", web)) == Rcode::nxdomain);
	CHECK(resolve_alias(world, "a.example", "x.tracker.test", web) == Rcode::nxdomain);
	CHECK(resolve_alias(world, "a.example", "edge.cdn", other_web) == Rcode::ok);
	CHECK(world.is_granted(other_web, 0, 1));
	CHECK_FALSE(world.is_granted(web, 0, 1));
}

TEST_CASE("an exception to a deny holds for its entry only, and also for an alias of the excepted name")
{
	World world;
	world.enforce(group(hosts_rule("allow", "www.a.test") +
			    "{id: list, action: deny, match: {hosts: [.a.test, .evil.test]}}"));
	CHECK(resolve_alias(world, "www.a.test", "lb.a.test", web) == Rcode::ok);
	CHECK(resolve_alias(world, "www.a.test", "x.evil.test", web) == Rcode::nxdomain);
	world.enforce(group(hosts_rule("allow", "x.evil.test") + hosts_rule("deny", ".evil.test") +
			    hosts_rule("allow", "*")));
	CHECK(resolve_alias(world, "b.test", "x.evil.test", other_web) == Rcode::ok);
	CHECK_FALSE(world.is_granted(other_web, 0, 2));
}

TEST_CASE("aliases and IPv6 grants keep their stored form")
{
	const Grant alias{.group = "apps", .name = "a.example", .until_s = 2000, .target = "edge.cdn"};
	const Grant wide{
		.group = "apps", .name = "a.example", .address = parse_address("2001:db8::1").value()};
	World world;
	for (const auto &[grant, extension] : {std::pair(alias, std::string("cedge.cdn")),
					       {wide, '6' + numbers({0x2001, 0xdb8, 0, 0, 0, 0, 0, 1})}}) {
		std::string bytes;
		encode(grant, bytes);
		const std::string expected =
			numbers({4, 10 + static_cast<std::uint32_t>(extension.size()), 0, 0, 0x8000, 0, 0,
				 0x8000, 0, 0, 0x8000, 0, static_cast<std::uint32_t>(grant.until_s)}) +
			text("appsa.example", '\0', extension);
		CHECK(bytes.starts_with(expected));
		std::string_view rest = bytes;
		world.grants.adopt({decode(rest).value_or(Grant())}, 0s);
	}
	CHECK(world.grants.name_of(wide.address) == "a.example");
	CHECK(rcode_of(world.resolve("edge.cdn", web)) == Rcode::ok);
}

TEST_CASE("a validator gets the keys of the zones above an allowed name and its target, and no others")
{
	World world;
	world.enforce(group(hosts_rule("allow", "www.a.example")));
	std::string with_dnssec = query("www.a.example");
	set_number(with_dnssec, with_dnssec.size() - 4, 0x8000);
	world.exchange(with_dnssec, {record("www.a.example", cname, wire_name("edge.cdn.test"))});
	for (const char *zone : {"", "example", "a.example", "test", "cdn.test"}) {
		CHECK(rcode_of(world.exchange(query(zone, type::ds), {})) == Rcode::ok);
		CHECK(rcode_of(world.exchange(query(zone, type::dnskey), {})) == Rcode::ok);
		CHECK(rcode_of(world.resolve(zone, web)) == Rcode::nxdomain);
	}
	CHECK(rcode_of(world.exchange(query("secret.cdn.test", type::ds), {})) == Rcode::nxdomain);
}

TEST_CASE("an answer has the client's letter case, and is no larger than the upstream's")
{
	World world;
	const std::string asked = query("Some-Long-Name.EXAMPLE", 15, false);
	const std::string mail = numbers({0xc00c, 15, 1, 0, 60, 9, 10}) + "\4Mail" + numbers({0xc00c});
	CHECK(world.exchange(asked, {mail}).substr(4) == response(asked, {mail}).substr(4));
}

TEST_CASE("an answer to a site resolver opens the address for each group that allows the name")
{
	World world;
	const Address resolver = ipv4(0x0a090035);
	const std::string rule = hosts_rule("allow", "a.example");
	world.enforce(NameRules(policy_of(group(rule) +
					  group(hosts_rule("allow", "b.example"), "guests", "10.1.0.0/24") +
					  group(rule, "lab", "10.2.0.0/24")),
				{.site_resolvers = {{resolver, 32}}}));
	CHECK(rcode_of(world.resolve("a.example", web, 300, resolver)) == Rcode::ok);
	CHECK(std::vector{world.is_granted(web, 0, 1), world.is_granted(web, 1, 1),
			  world.is_granted(web, 2, 1)} == std::vector{true, false, true});
	CHECK(rcode_of(world.resolve("c.example", web, 300, resolver)) == Rcode::nxdomain);
	world.enforce(NameRules(policy_of(group(rule) + group(rule, "guests", "10.1.0.0/24")),
				{.site_resolvers = {{resolver, 32}}}));
	CHECK(world.is_granted(web, 1, 1));
}

TEST_CASE("a resolver that applies a cached DNAME gets the targets of allowed names, and no others")
{
	constexpr std::uint16_t dname = 39;
	World world;
	world.enforce(group(hosts_rule("allow", "x.old.test") + hosts_rule("allow", "y.old.test")));
	CHECK(rcode_of(world.resolve("y.new.test", other_web)) == Rcode::nxdomain);
	world.exchange(query("x.old.test"), {record("old.test", dname, wire_name("New.test")),
					     record("x.old.test", cname, wire_name("x.new.test")),
					     address_record("x.new.test", web)});
	CHECK(rcode_of(world.resolve("y.new.test", other_web)) == Rcode::ok);
	CHECK(world.is_granted(other_web, 0, 2));
	CHECK(world.grants.name_of(other_web) == "y.old.test");
	CHECK(rcode_of(world.resolve("z.new.test", web)) == Rcode::nxdomain);
	CHECK(rcode_of(world.resolve("y.new.test", web, 300, guest)) == Rcode::nxdomain);
	world.wait(331s);
	CHECK(rcode_of(world.resolve("y.new.test", other_web)) == Rcode::nxdomain);
}

TEST_CASE("the target of an alias in another domain is resolved at the upstreams of that domain")
{
	World world({.domains = {{.names = {"corp.test"}, .upstreams = 2}}}, 2);
	world.enforce(group(hosts_rule("allow", "*.example")));
	const auto answer_last = [&](std::size_t upstream, const std::vector<std::string> &records,
				     unsigned flags = 0) {
		REQUIRE(world.replies.empty());
		REQUIRE(world.sent.back().upstream == upstream);
		world.answer(World::Sent(world.sent.back()), records, flags);
	};
	const std::string alias = record("a.example", cname, wire_name("wiki.corp.test"));
	world.ask(query("a.example"));
	SUBCASE("whatever the first upstream says about it")
	{
		SUBCASE("no such name")
		{
			answer_last(0, {alias}, static_cast<unsigned>(Rcode::nxdomain));
		}
		SUBCASE("a public address")
		{
			answer_last(0, {alias, address_record("wiki.corp.test", other_web)});
		}
		answer_last(1, {address_record("wiki.corp.test", web)});
		CHECK(rcode_of(world.replies.at(0)) == Rcode::ok);
		CHECK(number_at(world.replies.at(0), 6) == 2);
		CHECK(world.is_granted(web, 0, 1));
		CHECK_FALSE(world.is_granted(other_web, 0, 1));
	}
	SUBCASE("and a loop between two domains ends")
	{
		for (int round = 0; round < 2; round++) {
			answer_last(0, {alias});
			answer_last(1, {record("wiki.corp.test", cname, wire_name("a.example"))});
		}
		answer_last(0, {alias});
		CHECK(rcode_of(world.replies.at(0)) == Rcode::servfail);
		CHECK(world.proxy->is_idle());
	}
}

} // namespace neuwerk::names::test
