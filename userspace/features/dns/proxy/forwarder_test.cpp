// Tests upstreams that forge, delay, truncate, flood and fail.
#include "features/dns/proxy/forwarder.h"

#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

// Gives a positive answer from the second upstream to its latest query.
void answer_from_second(World &world, const char *name)
{
	const auto sent =
		std::ranges::find(world.sent.rbegin(), world.sent.rend(), 1U, &World::Sent::upstream);
	REQUIRE(sent != world.sent.rend());
	world.replies.clear();
	world.answer(World::Sent(*sent), {address_record(name, other_web)});
}

// The first upstream answers once, and then ignores a query and the health check in world.sent[1].
void stall_first(World &world)
{
	world.resolve("before.example", web);
	world.wait(1min);
	world.sent.clear();
	world.ask(query("slow.example"));
	world.wait(250ms);
}

} // namespace

TEST_CASE("equal questions are asked once; ids, case and sockets differ from one to the next")
{
	World world;
	for (const char *name : {"a.example", "A.EXAMPLE", "a.example"})
		world.ask(query(name));
	REQUIRE(world.sent.size() == 1);
	world.answer(world.sent[0], {address_record("a.example", web)});
	CHECK(world.replies.size() == 3);
	std::set<std::string> ids, spellings;
	std::set<ChannelId> sockets;
	for (int i = 0; i < 20; i++) {
		world.resolve("a-rather-long-name.example", web, 0);
		ids.insert(world.sent.at(0).message.substr(0, 2));
		spellings.emplace(question_of(world.sent[0].message));
		sockets.insert(world.sent[0].channel);
	}
	CHECK(std::min({ids.size(), spellings.size(), sockets.size()}) == 20);
	CHECK(world.channels.empty());
}

TEST_CASE("a flood of forgeries grants nothing, and the true answer behind it is taken")
{
	World world;
	world.ask(query("a.example"));
	const World::Sent sent = world.sent.at(0);
	const std::string forged = response(sent.message, {address_record("a.example", other_web)});
	for (std::uint32_t step = 1; step <= UINT16_MAX; step++) {
		std::string guess = forged;
		set_number(guess, 0, number_at(forged, 0) + step);
		world.proxy->receive(sent.channel, guess);
	}
	world.proxy->receive(sent.channel, forged.substr(0, 2) + response(query("b.example"), {}).substr(2));
	world.proxy->receive(sent.channel, forged.substr(0, forged.size() - 1));
	world.proxy->receive(sent.channel, sent.message);
	CHECK(world.replies.empty());
	world.answer(sent, {address_record("a.example", web)});
	CHECK(world.is_granted(web));
	CHECK_FALSE(world.is_granted(other_web));
	CHECK(world.proxy->counts().groups.at("apps").mismatches ==
	      std::array<std::uint64_t, 3>{UINT16_MAX, 1, 2});
}

TEST_CASE("nothing but mismatches is NXDOMAIN, silence is SERVFAIL, both after the timeout")
{
	for (const bool lies : {true, false}) {
		World world({}, 2);
		world.ask(query("a.example"));
		if (lies)
			world.proxy->receive(world.sent.at(0).channel, response(query("a.example"), {}));
		world.wait(2s);
		CHECK(world.replies.empty());
		world.wait(500ms);
		CHECK(rcode_of(world.replies.at(0)) == (lies ? Rcode::nxdomain : Rcode::servfail));
		CHECK(world.channels.empty());
	}
}

TEST_CASE("a truncated answer, and one in another case, are asked for again by stream")
{
	for (const bool is_truncated : {true, false}) {
		World world;
		world.ask(query("some-name.example"));
		World::Sent sent = world.sent.at(0);
		if (!is_truncated)
			sent.message.replace(header_bytes, 19, wire_name("some-name.example"));
		world.answer(sent, {address_record("some-name.example", other_web)},
			     is_truncated ? flag::truncated : 0);
		REQUIRE(world.sent.at(1).is_stream);
		world.answer(world.sent[1], {address_record("some-name.example", web)});
		CHECK(world.is_granted(web));
		CHECK_FALSE(world.is_granted(other_web));
	}
}

TEST_CASE("a dead upstream delays one query; it is probed, and is first again when it answers")
{
	World world({}, 2);
	world.ask(query("first.example"));
	world.wait(500ms);
	REQUIRE(world.sent.size() == 2);
	world.answer(world.sent[1], {address_record("first.example", web)});
	CHECK(world.replies.size() == 1);
	world.wait(2s);
	std::size_t probe_count = 0;
	for (int i = 0; i < 30; i++, world.wait(100ms)) {
		world.resolve(text('h', i, ".example"), web);
		REQUIRE(world.sent.back().upstream == 1);
		probe_count += world.sent.size() - 1;
	}
	CHECK(probe_count == 3);
	CHECK(world.proxy->counts().silent == std::vector{true, false});
	world.resolve("probed.example", web);
	world.answer(world.sent.at(0), {});
	world.resolve("back.example", web);
	CHECK(world.sent.at(0).upstream == 0);
}

TEST_CASE("a refusal or a broken socket moves on at once; the last refusal is the client's")
{
	World world({}, 3);
	world.ask(query("a.example"));
	world.proxy->on_broken(world.sent.at(0).channel);
	world.answer(World::Sent(world.sent.at(1)), {}, static_cast<unsigned>(Rcode::servfail));
	CHECK(world.sent.at(2).upstream == 2);
	world.answer(world.sent[2], {}, static_cast<unsigned>(Rcode::refused));
	CHECK(rcode_of(world.replies.at(0)) == Rcode::refused);
}

TEST_CASE("a lost datagram is sent again; a stream that is silent for a whole timeout is given up")
{
	World plain;
	plain.ask(query("a.example"));
	plain.wait(500ms);
	plain.answer(plain.sent.at(1), {address_record("a.example", web)});
	CHECK(plain.is_granted(web));
	World secured({.upstreams = {{{}, "dns.example"}}});
	for (const char *name : {"a.example", "b.example"}) {
		secured.ask(query(name));
		secured.wait(2s);
	}
	REQUIRE(secured.sent.size() == 2);
	CHECK(secured.sent[0].is_stream);
	CHECK(secured.sent[0].channel != secured.sent[1].channel);
}

TEST_CASE("131,072 queries wait at once on few sockets, and each gets its own answer")
{
	World world({.client_queries_per_second = 0}, 1, false);
	for (std::size_t i = 0; i <= Forwarder::exchange_limit_count; i++)
		world.ask(query(text('h', i, ".example"), txt));
	CHECK(world.replies.at(0).ends_with("too many queries wait"));
	CHECK(world.channels.size() <= Forwarder::socket_limit_count);
	for (const World::Sent &sent : world.sent)
		world.answer(sent, {});
	CHECK(std::ranges::count(world.replies, Rcode::ok, rcode_of) == Forwarder::exchange_limit_count);
	CHECK(world.proxy->is_idle());
}

TEST_CASE("the NXDOMAIN of a second upstream never overtakes a slow preferred one")
{
	for (const bool answers : {true, false}) {
		World world({}, 2);
		world.ask(query("intranet.example"));
		world.wait(499ms);
		CHECK(world.sent.size() == 1);
		world.wait(1ms);
		world.answer(World::Sent(world.sent.at(1)), {}, static_cast<unsigned>(Rcode::nxdomain));
		world.wait(1400ms);
		CHECK(world.replies.empty());
		if (answers)
			world.answer(world.sent[0], {address_record("intranet.example", web)});
		world.wait(100ms);
		CHECK(rcode_of(world.replies.at(0)) == (answers ? Rcode::ok : Rcode::nxdomain));
	}
}

TEST_CASE("a client caches the NXDOMAIN of a fallback upstream only briefly")
{
	const std::string soa_data = std::string(2, '\0') + numbers({0, 1, 0, 1, 0, 1, 0, 1, 0, 300});
	for (const std::size_t upstream : {0, 1}) {
		World world({}, 2);
		world.ask(query("intranet.example"));
		world.wait(500ms);
		const World::Sent sent = world.sent.at(upstream);
		std::string message = response(sent.message, {record("example", 6, soa_data)},
					       static_cast<unsigned>(Rcode::nxdomain));
		message.replace(6, 4, numbers({0, 1})); // The SOA belongs in the authority section.
		world.proxy->receive(sent.channel, message);
		world.wait(2s);
		const auto received = read_answer(world.replies.at(0), {});
		REQUIRE(received);
		CHECK(received->lifetime_s == (upstream == 0 ? 300 : own_ttl_s));
	}
}

TEST_CASE("an upstream that dies is skipped after a quarter of the timeout, except for negative answers")
{
	World world({}, 2);
	stall_first(world);
	world.wait(250ms);
	answer_from_second(world, "slow.example");
	CHECK(world.replies.size() == 1);
	world.resolve("probed.example", web);
	CHECK(world.sent.size() == 2);
	world.resolve("next.example", web);
	CHECK(world.sent.at(0).upstream == 1);

	world.replies.clear();
	world.ask(query("intranet.example"));
	world.answer(World::Sent(world.sent.back()), {}, static_cast<unsigned>(Rcode::nxdomain));
	const World::Sent preferred = world.sent.back();
	REQUIRE(preferred.upstream == 0);
	world.wait(1s);
	world.answer(preferred, {address_record("intranet.example", web)});
	CHECK(rcode_of(world.replies.at(0)) == Rcode::ok);
	world.resolve("back.example", web);
	CHECK(world.sent.back().upstream == 0);
}

TEST_CASE("an idle upstream that answers its health check is waited for, but only for one timeout")
{
	for (const bool answers : {true, false}) {
		World world({}, 2);
		stall_first(world);
		const World::Sent check = world.sent.at(1);
		CHECK(question_of(check.message) == question_of(query("", type::ns)));
		CHECK(number_at(check.message, 2) == 0);
		world.answer(check, {}, static_cast<unsigned>(Rcode::refused));
		world.wait(250ms);
		answer_from_second(world, "slow.example");
		world.wait(1400ms);
		CHECK(world.replies.empty());
		if (answers)
			world.answer(world.sent[0], {address_record("slow.example", web)});
		world.wait(100ms);
		CHECK(world.grants.list({}, "slow.example").at(0).address == (answers ? web : other_web));
		CHECK(world.proxy->counts().silent == std::vector{!answers, false});
	}
}

TEST_CASE("a preferred upstream on a slow link is waited for once its response time is known")
{
	World world({}, 2);
	for (const char *name : {"first.example", "second.example"}) {
		world.sent.clear();
		world.ask(query(name));
		world.wait(700ms);
		answer_from_second(world, name);
		world.answer(world.sent[0], {address_record(name, web)});
		world.wait(1min);
	}
	CHECK(world.grants.list({}, "second.example").at(0).address == web);
}

TEST_CASE("concurrent queries cause one health check, and none without a second upstream")
{
	for (const std::size_t upstream_count : {1U, 2U}) {
		World world({}, upstream_count);
		world.resolve("before.example", web);
		world.sent.clear();
		for (int i = 0; i < 100; i++, world.wait(1ms))
			world.ask(query(text('h', i, ".example")));
		world.wait(300ms);
		CHECK(world.sent.size() == 99 + upstream_count);
	}
}

TEST_CASE("names of a domain and private reverse lookups reach only the upstreams that are meant for them")
{
	World world(
		{.upstreams = {{{web, 53}}}, .domains = {{{"corp.example", "9.10.in-addr.arpa"}, 2, true}}},
		2);
	world.enforce(group(hosts_rule("allow", "*")));
	CHECK(rcode_of(world.resolve("wiki.corp.example", app)) == Rcode::ok);
	CHECK(rcode_of(world.resolve("xcorp.example", app)) == Rcode::nxdomain);
	world.sent.clear();
	for (const char *name : {"corp.example", "1.0.9.10.in-addr.arpa"})
		world.ask(query(name));
	world.wait(10s);
	CHECK(std::ranges::count(world.sent, 1U, &World::Sent::upstream) == std::ssize(world.sent));
	for (const char *name :
	     {"1.0.0.10.in-addr.arpa", "31.172.in-addr.arpa", "0.d.f.ip6.arpa", "_dns.resolver.arpa"}) {
		world.exchange(query(name), {});
		CHECK(world.sent.empty());
	}
	world.exchange(query("1.0.32.172.in-addr.arpa"), {});
	CHECK(world.sent.size() == 1);
}

TEST_CASE("an upstream without TCP that folds the letter case is served")
{
	World world;
	for (const char *name : {"the-first-name.example", "the-second-name.example"}) {
		world.sent.clear();
		world.ask(query(name));
		for (std::size_t next = 0; next < world.sent.size();) {
			World::Sent sent = world.sent[next++];
			sent.message.replace(header_bytes, wire_name(name).size(), wire_name(name));
			if (!sent.is_stream)
				world.answer(sent, {address_record(name, web)});
		}
	}
	CHECK(std::ranges::count(world.replies, Rcode::ok, rcode_of) == 2);
	CHECK(world.sent.size() == 1);
}

TEST_CASE("concurrent queries have their own source ports, and an upstream that only refuses is reported")
{
	World world;
	for (int i = 0; i < 200; i++)
		world.ask(query(text('h', i, ".example")));
	CHECK(world.channels.size() == 200);
	for (const World::Sent &sent : world.sent)
		world.answer(sent, {}, static_cast<unsigned>(Rcode::refused));
	CHECK(world.proxy->counts().failing == std::vector{true});
	world.resolve("a.example", web);
	CHECK(world.proxy->counts().failing == std::vector{false});
}

} // namespace neuwerk::names::test
