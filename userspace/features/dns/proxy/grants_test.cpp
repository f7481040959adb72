// Tests the lifetime of grants, and which grants a new policy keeps.
#include "features/dns/proxy/answer.h"
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

#include <malloc.h>

#include <thread>

namespace neuwerk::names::test {

namespace {

void pass(World &world, Duration time, const std::vector<Contact> &contacts = {})
{
	for (; time > 0s; time -= 30s) {
		world.wait(30s);
		world.grants.sweep(contacts);
	}
}

Result<> grant(World &world, const std::string &name, Address address, std::uint32_t ttl_s,
	       std::uint16_t number = 0)
{
	const auto policy = world.grants.policy();
	return world.grants.bind({*policy, {true, number}, name, {&address, 1}, ttl_s});
}

} // namespace

TEST_CASE("a grant lives for its TTL, at least 60 s, and 420 s more; a flow of its group holds it")
{
	World world;
	world.resolve("idle.example", web, 5);
	world.resolve("used.example", other_web, 5);
	const std::vector<Contact> flows{{web, ipv4(0x0a090909)}, {other_web, app}};
	pass(world, 480s, flows);
	CHECK(world.is_granted(web));
	pass(world, 30s, flows);
	CHECK_FALSE(world.is_granted(web));
	pass(world, 24h, flows);
	pass(world, 420s);
	CHECK(world.is_granted(other_web));
	pass(world, 30s);
	CHECK(std::ranges::count(world.table, NW_GRANT_UNUSED) == std::ssize(world.table));
}

TEST_CASE("a new policy takes the addresses of a name away, but not those that another name has too")
{
	World world;
	world.resolve("a.example", web);
	world.resolve("b.example", web);
	world.resolve("c.example", other_web);
	world.enforce(group(allow("^a")));
	CHECK(world.is_granted(web));
	CHECK_FALSE(world.is_granted(other_web));
	CHECK(world.grants.name_of(web) == "a.example");
	CHECK(world.grants.counts().carried == 1);
}

TEST_CASE("what is answered while policies come and go is in the last one")
{
	World world;
	std::atomic<std::uint32_t> count = 0;
	std::jthread client([&](const std::stop_token &stop) {
		while (!stop.stop_requested() && count < 50'000)
			count +=
				grant(world, text('h', count.load(), ".example"), ipv4(0x64800000 + count), 0)
					.has_value();
	});
	while (count < 10'000 || world.generation < 6)
		world.enforce(group(allow("example")));
	client = {};
	std::uint32_t granted = 0;
	for (std::uint32_t i = 0; i < count; i++)
		granted += world.is_granted(ipv4(0x64800000 + i));
	CHECK(granted == count);
}

TEST_CASE("grants follow their clients when groups are renamed, split and reordered")
{
	World world;
	world.resolve("a.example", web);
	world.enforce(group(allow("example"), "strangers", "10.9.0.0/24") +
		      group(allow("example"), "low", "10.0.0.0/25") +
		      group(allow("other"), "high", "10.0.0.128/25"));
	CHECK(std::vector{world.is_granted(web, 0), world.is_granted(web, 1), world.is_granted(web, 2)} ==
	      std::vector{false, true, false});
}

TEST_CASE("a group whose networks are merged gets no grant of a wider group")
{
	World world;
	const std::string wide = group(allow("example"), "wide", "10.0.0.0/16");
	world.enforce(group(allow("example"), "apps", "10.0.0.0/24, 10.0.1.0/24") + wide);
	world.resolve("a.example", web, 300, ipv4(0x0a000901));
	world.enforce(group(allow("example"), "apps", "10.0.0.0/23") + wide);
	CHECK(std::vector{world.is_granted(web, 0), world.is_granted(web, 1)} == std::vector{false, true});
}

TEST_CASE("a shared grant is evaluated here, waits for a policy that comes soon, and lives no longer than an "
	  "answer")
{
	World world;
	const std::int64_t now_s = world.grants.now_s();
	const auto said = [&](const char *name, Address address) {
		return Grant{"apps", name, address, now_s, now_s, now_s * 1000};
	};
	world.grants.adopt({said("a.example", web), said("b.example", app), said("soon.net", other_web),
			    said("late.net", web)},
			   5s);
	CHECK(world.grants.list().size() == 1);
	CHECK(world.grants.list().at(0).until_s == now_s + ttl_limit_s + 420);
	world.enforce(group(allow("example|soon")));
	CHECK(world.is_granted(other_web));
	world.wait(6s);
	world.enforce(group(allow(".")));
	CHECK(world.grants.list().size() == 2);
	CHECK(std::ranges::none_of(world.grants.take_updates(), &Grant::is_own));
}

TEST_CASE("updates are reported once, and again when they last a quarter of the idle time longer")
{
	World world;
	std::size_t count = 0;
	for (int second = 0; second < 300; second++, world.wait(1s)) {
		REQUIRE(grant(world, "a.example", web, 0));
		count += world.grants.take_updates().size();
	}
	CHECK(count == 3);
}

TEST_CASE("a closed connection does not keep its address in use")
{
	std::array<nw_flow_line, 2> lines{};
	for (nw_flow_line &line : lines)
		line = {.sequence = 2, .protocol = NW_PROTOCOL_TCP};
	const auto count = [&](const RemoteFilter &is_wanted) {
		std::vector<Contact> contacts;
		add_contacts(lines, is_wanted, contacts);
		return contacts.size();
	};
	lines[0].seen = NW_SEEN_FIN;
	CHECK(count({}) == 1);
	CHECK(count([](const Address &remote) { return remote == web; }) == 0);
	lines[1].seen = NW_SEEN_FIN;
	CHECK(count({}) == 0);
	std::vector<Contact> open, closed;
	add_contacts(lines, {}, open, &closed);
	CHECK(closed.size() == 2);
}

TEST_CASE("a group that fills the table evicts its own oldest grants, and loses nothing to a new policy")
{
	constexpr Address late_web = ipv4(0xc6336403);
	World world;
	const std::string groups = group(allow("example")) + group(allow("example"), "small", "10.1.0.0/24");
	world.enforce(groups);
	REQUIRE(grant(world, "small.example", web, 0, 1));
	REQUIRE(grant(world, "used.example", other_web, 0));
	REQUIRE(grant(world, "late.example", late_web, 0));
	world.flows = {{other_web, app}}; // No sweep has seen it.
	world.after_flows = [&] { world.flows.push_back({late_web, app}); };
	std::uint32_t count = 0;
	while (count < 270'000 && grant(world, text('h', count, ".example"), ipv4(0x64800000 + count), 0))
		count++;
	CHECK(count == 270'000);
	CHECK_FALSE(world.is_granted(ipv4(0x64800000)));
	CHECK(world.is_granted(ipv4(0x64800000 + count / 2)));
	CHECK(world.is_granted(web, 1));
	CHECK(world.is_granted(other_web));
	CHECK(world.is_granted(late_web));
	world.enforce(groups);
	CHECK(world.grants.counts().carried + world.grants.counts().evicted == count + 3);
}

TEST_CASE("a renamed group with a full table keeps its newest grants, also those from during the change")
{
	World world;
	std::uint32_t count = 0;
	const auto grant_next = [&] {
		const std::uint32_t number = count++;
		return grant(world, text('h', number, ".example"), ipv4(0x64800000 + number), 0);
	};
	while (count < 240'000 && grant_next()) {
	}
	world.after_flows = [&] { CHECK(grant_next()); };
	world.enforce(group(allow("example"), "renamed"));
	REQUIRE(count == 240'001);
	CHECK_FALSE(world.is_granted(ipv4(0x64800000)));
	while (count > 0 && world.is_granted(ipv4(0x64800000 + count - 1)))
		count--;
	CHECK(count < 20'000);
}

TEST_CASE("a name with one address takes less than 200 bytes, also after a restart" *
	  doctest::skip(secure_getenv("NW_SANITIZED") != nullptr))
{
	constexpr std::size_t name_count = 50'000;
	const auto heap_bytes = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
	World world;
	const std::size_t before = heap_bytes();
	for (std::uint32_t i = 0; i < name_count; i++)
		world.grants.adopt(
			{{"apps", text("host-", i, ".example.net"), ipv4(0x64800000 + i), 1000, 2000, 2000}},
			5s);
	world.enforce(group(hosts_rule("allow", "*.example.net")));
	REQUIRE(world.grants.take_updates().size() == name_count);
	CHECK(heap_bytes() - before < 200 * name_count);
}

TEST_CASE("only a used grant is refreshed, while its name has the address, and a denied packet restores it")
{
	World world;
	std::size_t lookup_count = 0;
	const auto run = [&](Duration time, Address current) {
		for (; time > 0s; time -= 30s) {
			pass(world, 30s);
			for (const Question &question : world.grants.take_refreshes(10)) {
				world.proxy->refresh(question);
				world.answer(World::Sent(world.sent.back()),
					     {address_record(question.name, current)});
				lookup_count++;
			}
		}
	};
	world.resolve("unused.example", other_web, 5);
	run(10min, other_web);
	CHECK(lookup_count == 0);
	CHECK_FALSE(world.is_granted(other_web));
	world.resolve("ntp.example", web, 5);
	world.grants.sweep({}, {{web, app}});
	(void)world.grants.take_updates();
	run(24h, web);
	CHECK(std::ranges::all_of(world.grants.take_updates(), &Grant::is_own)); // The zone gets them.
	CHECK(world.is_granted(web));
	CHECK(lookup_count < 30);
	run(2h, web);
	CHECK_FALSE(world.is_granted(web));
	world.grants.on_denied_packet(web);
	run(30s, web);
	CHECK(world.is_granted(web));
	run(10min, other_web);
	CHECK_FALSE((world.is_granted(web) || world.is_granted(other_web)));
	CHECK(world.grants.expired(web).at(0).name == "ntp.example");
	world.enforce(group(allow("other")));
	world.grants.on_denied_packet(web);
	CHECK(world.grants.take_refreshes(10).empty());
}

// Half of the names share 50 addresses that are always in use; the others never have the same one twice.
TEST_CASE("30 days of rotating addresses: tables stay bounded, and nothing in its TTL or in use is denied")
{
	// Only a soak run without a sanitizer plays all 30 days. The others play a part at a lower rate.
	const bool is_soak = secure_getenv("NW_SOAK") != nullptr;
	const std::uint32_t plain_part = is_soak ? 1 : 4;
	const std::uint32_t part = secure_getenv("NW_SANITIZED") ? 10 : plain_part;
	const std::uint32_t name_count = (is_soak ? 1'000'000 : 20'000) / part;
	const Duration step = Duration(30 * 24h) / part / name_count;
	World world;
	std::multimap<Instant, Address> in_ttl, in_use;
	std::size_t most = 0;
	Instant sweep_due = world.time;
	for (std::uint32_t i = 0; i < name_count; i++, world.wait(step)) {
		const Address address = ipv4(0x64800000 + (i % 2 ? i : i % 100));
		const auto ttl_s = static_cast<std::uint32_t>(world.chance() % 3 ? world.chance() % 60
										 : world.chance() % 3600);
		REQUIRE(rcode_of(world.resolve(text('h', i, ".example"), address, ttl_s)) == Rcode::ok);
		in_ttl.emplace(world.time + std::chrono::seconds(ttl_s), address);
		if (i < 100 || i % 50 == 1)
			in_use.emplace(i < 100 ? Instant::max()
					       : world.time + std::chrono::seconds(world.chance() % 86'400),
				       address);
		if (world.time < sweep_due)
			continue;
		sweep_due = world.time + 2min;
		std::set<Contact> flows;
		for (auto *needed : {&in_ttl, &in_use})
			needed->erase(needed->begin(), needed->lower_bound(world.time));
		for (const auto &[until, remote] : in_use)
			flows.insert({remote, app});
		world.grants.sweep({flows.begin(), flows.end()});
		if (i % 997 == 0)
			world.enforce(group(allow("example")));
		for (auto *needed : {&in_ttl, &in_use})
			REQUIRE(std::ranges::all_of(
				*needed, [&](const auto &each) { return world.is_granted(each.second); }));
		most = std::max(most, world.grants.counts().by_group.at(0).second);
		(void)world.grants.take_updates();
	}
	const auto bank =
		std::span(world.table)
			.subspan((world.generation & 1) * std::size_t{NW_GRANT_SLOTS}, NW_GRANT_SLOTS);
	const auto taken = NW_GRANT_SLOTS - std::ranges::count(bank, NW_GRANT_UNUSED);
	MESSAGE(name_count, " names: at most ", most, " grants, ", taken, " slots taken at the end");
	CHECK(most < 50 * Grants::held_names_per_address + 1200);
	CHECK(taken < 2 * std::int64_t(most));
}

} // namespace neuwerk::names::test
