// Tests that no limit evicts a grant whose address has an open connection.
#include "features/dns/proxy/grant_eviction.h"
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

constexpr std::uint32_t unused_count = Grants::unused_addresses_per_name;

Address numbered(std::uint32_t number, bool is_ipv6 = false)
{
	return is_ipv6 ? parse_address(text("2001:db8::", number / 10'000, ':', number % 10'000)).value()
		       : ipv4(0x64800000 + number);
}

// A name that has other addresses in every answer.
struct Rotation : World {
	// Returns whether all answers were granted.
	bool rotate(std::uint32_t count, const std::string &name = "s3.example",
		    std::uint32_t answer_count = 8)
	{
		bool is_bound = true;
		for (const std::uint32_t end = next + count; next < end;) {
			std::vector<Address> addresses;
			while (addresses.size() < answer_count && next < end)
				addresses.push_back(numbered(next++, is_ipv6));
			is_bound &=
				grants.bind({*grants.policy(), {true, 0}, name, addresses, 0}).has_value();
		}
		return is_bound;
	}
	// Resolves one more address, and connects to it.
	bool connect(const std::string &name = "s3.example")
	{
		const bool is_bound = rotate(1, name);
		flows.push_back({numbered(next - 1, is_ipv6), app});
		return is_bound;
	}
	[[nodiscard]] bool has_all_used() const
	{
		std::set<Address> granted;
		grants.for_each([&](const Grant &grant) { granted.insert(grant.address); });
		return std::ranges::all_of(flows, [&](const Contact &flow) {
			return granted.contains(flow.remote) && (is_ipv6 || is_granted(flow.remote));
		});
	}
	[[nodiscard]] std::size_t size() const
	{
		return grants.counts().by_group.at(0).second;
	}
	void sweep()
	{
		grants.sweep(open_contacts({}));
	}

	std::uint32_t next = 0;
	bool is_ipv6 = false;
};

} // namespace

TEST_CASE_FIXTURE(Rotation, "a sweep leaves a name its used addresses and the latest 512 others")
{
	REQUIRE((connect() && rotate(unused_count + 2)));
	flows.push_back({numbered(1), ipv4(0x0a090909)}); // of another group
	sweep();
	CHECK(std::vector{is_granted(numbered(0)), is_granted(numbered(1)), is_granted(numbered(2)),
			  is_granted(numbered(3))} == std::vector{true, false, false, true});
	CHECK(grants.counts().evicted == 2);
	flows.clear();
	wait(1s);
	REQUIRE(rotate(unused_count));
	sweep();
	CHECK_FALSE(is_granted(numbered(0)));
}

TEST_CASE("random connections keep their grants through rotation, sweeps and policies, in a bounded table")
{
	for (std::uint32_t seed = 1; seed <= 4; seed++) {
		CAPTURE(seed);
		std::mt19937 random(seed);
		Rotation world;
		world.is_ipv6 = seed % 2 == 0;
		for (int step = 0; step < 40; step++) {
			REQUIRE((world.connect() && world.rotate(random() % 700)));
			if (random() % 3 == 0)
				world.flows.erase(world.flows.begin() +
						  static_cast<std::ptrdiff_t>(random() % world.flows.size()));
			world.wait(std::chrono::seconds(random() % 3));
			if (random() % 10 == 0)
				world.sweep();
			if (random() % 20 == 0)
				world.enforce(group(allow("example"), random() % 2 ? "apps" : "renamed"));
			REQUIRE(world.has_all_used());
			REQUIRE(world.size() <= 2 * unused_count + step + 1);
		}
	}
}

TEST_CASE_FIXTURE(Rotation, "a connection that begins during an eviction keeps its grant")
{
	REQUIRE(rotate(unused_count + 8));
	after_flows = [&] { flows = {{numbered(0), app}}; };
	SUBCASE("in a sweep")
	{
		sweep();
	}
	SUBCASE("in an answer")
	{
		REQUIRE(rotate(unused_count));
	}
	CHECK(std::vector{is_granted(numbered(0)), is_granted(numbered(1))} == std::vector{true, false});
	CHECK(size() + grants.counts().evicted == next);
}

TEST_CASE_FIXTURE(Rotation,
		  "a name resolves until 8,192 of its addresses are in use, and evicts none of them")
{
	while (flows.size() < Grants::addresses_per_name) {
		REQUIRE(rotate(64, "s3.example", 64));
		for (std::uint32_t number = next - 64; number < next; number++)
			flows.push_back({numbered(number), app});
		if (flows.size() == 10 * std::size_t{unused_count})
			REQUIRE(rotate(4 * unused_count));
	}
	CHECK_FALSE(rotate(1));
	CHECK(has_all_used());
	CHECK(rotate(1, "other.example"));
	flows.resize(flows.size() - 2);
	CHECK(rotate(1));
}

TEST_CASE_FIXTURE(Rotation, "evictions pause between their reads of the connections, and no answer fails")
{
	Duration reading{};
	after_flows = [&] {
		time += 10ms;
		reading += 10ms;
	};
	const Instant begin = time;
	REQUIRE(connect());
	for (int step = 0; step < 100; step++, time += 10ms)
		REQUIRE(rotate(128, "s3.example", 64));
	CHECK(has_all_used());
	CHECK(reading > 40ms);
	CHECK(reading <= (time - begin) / (1 + GrantEviction::pause_factor) + 20ms);
	CHECK(rotate(2 * Grants::addresses_per_name, "s3.example", 64)); // faster than any pause
}

TEST_CASE_FIXTURE(Rotation,
		  "saved or shared grants displace none that is in use, and a used one among them stays")
{
	after_flows = [&] { time += 10ms; };
	REQUIRE(connect());
	std::vector<Grant> shared;
	for (const std::int64_t now_s = grants.now_s(); next < Grants::addresses_per_name + 2000; next++)
		shared.push_back({"apps", "s3.example", numbered(next), now_s, now_s, now_s + 60});
	flows.insert(flows.end(), {{numbered(1), app}, {numbered(next - 1), app}});
	grants.adopt(shared, 5s);
	CHECK(has_all_used());
}

TEST_CASE_FIXTURE(Rotation, "a policy whose grants need more space than the table has keeps those in use")
{
	std::string rules; // Each takes another word for every address.
	for (int port = 1; port <= 100; port++)
		rules += text("{id: p", port, ", action: allow, match: {hosts: ['*.example'], dst_ports: [",
			      port, "]}},");
	for (int number = 0; number < 100; number++) {
		const std::string name = text('h', number, ".example");
		REQUIRE((rotate(60, name) && connect(name)));
	}
	for (const char *id : {"apps", "renamed"}) {
		enforce(group(rules, id));
		CHECK(size() < next);
		CHECK(std::ranges::all_of(
			flows, [&](const Contact &flow) { return is_granted(flow.remote, 0, 1); }));
	}
}

} // namespace neuwerk::names::test
