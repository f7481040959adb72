// Tests which reply a client gets, and when.
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

#include <future>
#include <thread>

namespace neuwerk::names::test {

TEST_CASE("an address passes before its reply leaves, also when that comes from the cache")
{
	World world;
	world.on_reply = [&] { CHECK(world.is_granted(web)); };
	const std::string reply = world.resolve("WwW.example", web);
	CHECK(reply.starts_with(numbers({0x1234, 0x8180, 1, 1, 0, 1}) + wire_name("WwW.example")));
	world.enforce("");
	world.enforce(group(allow("example$")));
	REQUIRE_FALSE(world.is_granted(web));
	world.wait(100s);
	CHECK(has(world.resolve("www.example", other_web), numbers({200, 4, 0xc633, 0x6401})));
	CHECK(world.sent.empty());
}

TEST_CASE("a denied name reaches no upstream, and the reply names the rule")
{
	for (const auto &[setting, rcode] : {std::pair(DenyAnswer::nxdomain, Rcode::nxdomain),
					     {DenyAnswer::refused, Rcode::refused},
					     {DenyAnswer::nodata, Rcode::ok}}) {
		World world({.deny_answer = setting}, 1, false);
		world.enforce(group("{id: no, action: deny, match: {dns_hostname: bad}}"));
		const std::string reply = world.resolve("bad.example", web);
		CHECK(rcode_of(reply) == rcode);
		CHECK(reply.ends_with(numbers({ExtendedError::blocked}) +
				      "denied by rule 'no' of group 'apps'"));
		CHECK(world.sent.empty());
		CHECK(world.denials == std::vector<std::string>{"denied bad.example apps/no"});
	}
}

TEST_CASE("a policy that is activated during the upstream query decides")
{
	World world;
	world.ask(query("a.example"));
	world.enforce(group(allow("other")));
	world.answer(world.sent.at(0), {address_record("a.example", web)});
	CHECK(rcode_of(world.replies.at(0)) == Rcode::nxdomain);
	CHECK_FALSE(world.is_granted(web));
}

TEST_CASE("AAAA is empty, a rebinding name and a closed resolver are denied")
{
	World world({.closed_names = {"doh.example"}});
	world.ask(query("a.example", type::aaaa));
	CHECK(world.replies.at(0).starts_with(numbers({0x1234, 0x8180, 1, 0, 1})));
	CHECK(has(world.resolve("inside.example", app), "dns.allow_private_answers"));
	CHECK_FALSE(world.is_granted(app));
	CHECK(has(world.resolve("x.doh.example", web), closed_reason));
	CHECK(rcode_of(world.resolve("nodoh.example", web)) == Rcode::ok);
}

TEST_CASE("an answer is served for 30 s past its TTL, and only while no upstream answers")
{
	World world;
	world.resolve("a.example", web, 10);
	world.wait(10s);
	CHECK(has(world.resolve("a.example", other_web, 10), numbers({0xc633, 0x6402})));
	for (const auto &[pause, rcode] : {std::pair(30s, Rcode::ok), {7s, Rcode::servfail}}) {
		world.wait(pause);
		world.ask(query("a.example"));
		world.wait(2s);
		CHECK(rcode_of(world.replies.back()) == rcode);
	}
	CHECK(has(world.replies.at(1), numbers({own_ttl_s, 4, 0xc633, 0x6402})));
}

TEST_CASE("the cache keeps to its size, and keeps what is asked for")
{
	World world({.client_queries_per_second = 0, .cache_mib = 1}, 1, false);
	world.resolve("often.example", web);
	for (int i = 0; i < 5000; i++) {
		world.resolve(text('h', i, ".example"), web);
		world.resolve("often.example", web);
		REQUIRE(world.sent.empty());
	}
	CHECK(world.proxy->counts().cached < 2500);
}

TEST_CASE("a client that asks too often is refused, and no other")
{
	World world({.client_queries_per_second = 10});
	for (int i = 0; i < 20; i++)
		REQUIRE(rcode_of(world.resolve("a.example", web)) == Rcode::ok);
	CHECK(rcode_of(world.resolve("a.example", web)) == Rcode::servfail);
	CHECK(rcode_of(world.resolve("a.example", web, 300, ipv4(0x0a000003))) == Rcode::ok);
	world.wait(100ms);
	CHECK(rcode_of(world.resolve("a.example", web)) == Rcode::ok);
}

TEST_CASE("what is too large for a datagram is truncated there, and whole in a stream")
{
	World world;
	world.ask(query("a.example", txt, false));
	world.ask(query("a.example", txt));
	world.ask(query("a.example", txt), app, true);
	world.answer(world.sent.at(0),
		     std::vector(3, record("a.example", txt, '\xff' + std::string(255, 'x'))));
	CHECK(world.replies.at(0) ==
	      numbers({0x1234, 0x8380, 1, 0, 0, 0}) + wire_name("a.example") + numbers({txt, 1}));
	CHECK(world.replies.at(1).size() > 768);
	CHECK(world.replies.at(2) == world.replies.at(1));
}

TEST_CASE("a cached answer grants its address again within one second, if that is needed")
{
	constexpr Address lab = ipv4(0x0a000102);
	const std::string groups = group(allow("example$")) + group(allow("example$"), "lab", "10.0.1.0/24");
	World world;
	world.enforce(groups);
	world.resolve("a.example", web);
	world.resolve("a.example", web);
	SUBCASE("for another group")
	{
		REQUIRE(!world.is_granted(web, 1));
		world.resolve("a.example", web, 300, lab);
		CHECK(world.is_granted(web, 1));
	}
	SUBCASE("after a policy that denied the name")
	{
		world.enforce(group(allow("other$")));
		world.enforce(groups);
		REQUIRE(!world.is_granted(web));
		world.resolve("a.example", web);
		CHECK(world.is_granted(web));
	}
	SUBCASE("after its eviction")
	{
		std::vector<std::string> records;
		for (std::uint32_t number = 0; number < Grants::unused_addresses_per_name; number++)
			records.push_back(address_record("a.example", ipv4(0xc6120000 + number)));
		constexpr std::uint16_t any = 255;
		world.exchange(query("a.example", any), records);
		world.grants.sweep({});
		REQUIRE(!world.is_granted(web));
		world.resolve("a.example", web);
		CHECK(world.is_granted(web));
	}
	CHECK(world.sent.empty());
}

TEST_CASE("while grants cannot be written the answer is SERVFAIL, never an address")
{
	World world;
	std::promise<void> is_held, may_end;
	std::jthread publisher([&] {
		(void)world.grants.swap_policy({NameRules(), {}}, [&] {
			is_held.set_value();
			may_end.get_future().wait();
			return Result<>(fail(ErrorKind::internal, "it fails"));
		});
	});
	is_held.get_future().wait();
	const std::string reply = world.resolve("a.example", web);
	may_end.set_value();
	publisher.join();
	CHECK(rcode_of(reply) == Rcode::servfail);
	CHECK(reply.ends_with("could not be granted in time"));
	CHECK(rcode_of(world.resolve("a.example", web)) == Rcode::ok);
	CHECK(world.is_granted(web));
}

} // namespace neuwerk::names::test
