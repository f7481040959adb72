// Indices, MACs and routes of the next-hop array, with a kernel made of a few values.
#include "dataplane/poller/next_hops.h"

#include "path/line.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <limits>
#include <map>
#include <set>
#include <utility>
#include <vector>

using namespace neuwerk;
using namespace neuwerk::dataplane;

namespace {

constexpr std::uint32_t inside_ifindex = 11, outside_ifindex = 12, management_ifindex = 13;
constexpr Mac some_mac = {2, 0, 0, 0, 7, 7}, other_mac = {2, 0, 0, 0, 8, 8};
constexpr std::uint64_t ms = 1'000'000, second = 1'000 * ms;

constexpr Address address(std::uint8_t last)
{
	return ipv4(0xcb007100u | last); // 203.0.113.0/24
}

constexpr Neighbour gateway{outside_ifindex, address(1)};

struct FakeKernel final : Kernel {
	routing::Lookup route(const Address &destination, std::uint32_t table_mark) override
	{
		questions++;
		const auto &table = table_mark == 0 ? routes : tables[table_mark];
		const auto found = table.find(destination);
		if (found == table.end())
			return {};
		return {routing::Outcome::routed, {found->second.ifindex, found->second.address}};
	}
	std::optional<KnownNeighbour> neighbour(Neighbour neighbour) override
	{
		const auto found = neighbours.find(neighbour.address);
		return found == neighbours.end() ? std::nullopt : std::optional(found->second);
	}
	std::optional<Link> link(std::uint32_t ifindex) override
	{
		const auto found = links.find(ifindex);
		return found == links.end() ? std::nullopt : std::optional(found->second);
	}
	// Who is there answers at once.
	void manage(Neighbour neighbour) override
	{
		managed.push_back(neighbour);
		if (const auto found = answering.find(neighbour.address); found != answering.end())
			neighbours[neighbour.address] = {found->second, true};
	}
	void forget(Neighbour neighbour) override
	{
		forgotten.push_back(neighbour);
	}
	std::uint64_t now_ns() override
	{
		return now;
	}
	void wake_at(std::uint64_t time_ns) override
	{
		alarm = std::min(alarm, time_ns);
	}

	std::map<Address, KnownNeighbour> neighbours;
	std::map<Address, Mac> answering; // to ARP
	std::map<std::uint32_t, Link> links;
	std::map<Address, Neighbour> routes;
	std::map<std::uint32_t, std::map<Address, Neighbour>> tables; // by mark
	std::vector<Neighbour> managed, forgotten;
	int questions = 0;
	std::uint64_t now = 100 * second;
	std::uint64_t alarm = std::numeric_limits<std::uint64_t>::max();
};

struct World {
	World()
	{
		config.port_count = 2;
		config.port[0] = {.ifindex = inside_ifindex, .mtu_bytes = 1500, .mac = {2, 0, 0, 0, 0, 1}};
		config.port[1] = {.ifindex = outside_ifindex, .mtu_bytes = 1400, .mac = {2, 0, 0, 0, 0, 2}};
		kernel.links[inside_ifindex] = {{2, 0, 0, 0, 0, 1}, 1500, true};
		kernel.links[outside_ifindex] = {{2, 0, 0, 0, 0, 2}, 1400, true};
		for (std::uint8_t last = 1; last < 100; last++)
			kernel.routes[address(last)] = {outside_ifindex, address(last)};
		kernel.routes[address(200)] = gateway;
		kernel.routes[address(201)] = {management_ifindex, address(1)};
	}
	nw_next_hop read(std::uint16_t index) const
	{
		nw_next_hop hop{};
		CHECK(nw_read_sequenced(&hops[index], &hop, NW_NEXT_HOP_WORDS) == NW_READ_stable);
		return hop;
	}
	bool is_usable(std::uint16_t index) const
	{
		return read(index).mtu_bytes != 0;
	}
	// Time passes; the table is looked at now, as after each report, and whenever it asked for that.
	void pass(NextHopTable &table, std::uint64_t time_ns)
	{
		table.look();
		const std::uint64_t end = kernel.now + time_ns;
		for (int i = 0; i < 100'000 && kernel.alarm <= end; i++) {
			kernel.now = std::max(
				kernel.now,
				std::exchange(kernel.alarm, std::numeric_limits<std::uint64_t>::max()));
			table.look();
		}
		REQUIRE(kernel.alarm > end); // or it would look for ever
		kernel.now = end;
	}
	void answers(Address who, const Mac &mac = some_mac)
	{
		kernel.answering[who] = mac;
		kernel.neighbours[who] = {mac, true};
	}
	// As a flush does: the next question finds who is there.
	void forget_all(NextHopTable &table)
	{
		const auto before = std::exchange(kernel.neighbours, {});
		for (const auto &[who, known] : before)
			table.doubt(Neighbour{outside_ifindex, who});
		kernel.managed.clear();
	}
	std::uint16_t in_use(NextHopTable &table, Address who)
	{
		const std::uint16_t index = table.resolve(who);
		REQUIRE(table.hold(index));
		table.look();
		return index;
	}
	nw_config config{};
	std::vector<nw_next_hop> hops{8};
	std::vector<nw_address> ipv6_neighbours{3000};
	FakeKernel kernel;
};

} // namespace

TEST_CASE("a neighbour that the kernel has resolved already is usable at once, and kept so")
{
	World world;
	world.kernel.neighbours[address(1)] = {some_mac, false};
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = table.resolve(address(1));
	REQUIRE(index != 0);
	const nw_next_hop hop = world.read(index);
	CHECK(hop.mtu_bytes == 1400);
	CHECK(hop.port == 1);
	CHECK(std::equal(some_mac.begin(), some_mac.end(), hop.destination_mac));
	CHECK(hop.source_mac[5] == 2);
	CHECK(table.unresolved() == 0);
	CHECK(world.kernel.managed == std::vector{gateway});
}

TEST_CASE("a neighbour that somebody has set by hand, or that is kept already, is not asked for")
{
	World world;
	world.kernel.neighbours[address(1)] = {some_mac, true};
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	CHECK(world.is_usable(world.in_use(table, address(1))));
	world.pass(table, 60 * second);
	CHECK(world.kernel.managed.empty());
}

TEST_CASE("a new neighbour gets an index and is asked for at once; its MAC counts when the kernel has it")
{
	World world;
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = table.resolve(address(1));
	REQUIRE(index != 0);
	CHECK_FALSE(world.is_usable(index));
	CHECK(table.unresolved() == 1);
	CHECK(world.kernel.managed == std::vector{gateway});

	world.answers(address(1));
	table.doubt(gateway);
	table.look();
	CHECK(world.is_usable(index));
	CHECK(table.unresolved() == 0);
	CHECK(table.resolved_count() == 1);
}

TEST_CASE("destinations behind one gateway share its index, and the kernel is asked once per destination")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = table.resolve(address(1));
	CHECK(table.resolve(address(200)) == index);
	CHECK(table.resolve(address(200)) == index);
	CHECK(world.kernel.questions == 2);
}

TEST_CASE("a destination without a route, or by an interface that is no data port, has no next hop")
{
	World world;
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	CHECK(table.resolve(address(250)) == 0);
	CHECK(table.resolve(address(201)) == 0);
	CHECK(world.kernel.managed.empty());
}

TEST_CASE("a changed MAC is one write, and the index stays")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = world.in_use(table, address(1));
	const std::uint32_t sequence = world.hops[index].sequence;
	table.doubt(gateway);
	table.look();
	CHECK(world.hops[index].sequence == sequence);
	world.answers(address(1), other_mac);
	table.doubt(gateway);
	table.look();
	CHECK(world.hops[index].sequence == sequence + 2);
	CHECK(world.read(index).destination_mac[5] == 8);
	CHECK(table.resolve(address(1)) == index);
}

TEST_CASE("after a flush nothing stops: the MAC stays in use until the neighbour has answered again")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = world.in_use(table, address(1));
	world.forget_all(table);
	world.kernel.answering[address(1)] = other_mac;
	world.pass(table, NextHopTable::first_pause_ns);
	CHECK(world.is_usable(index));
	CHECK(world.kernel.managed == std::vector{gateway});
	table.doubt(gateway); // the kernel reports the answer
	table.look();
	CHECK(world.read(index).destination_mac[5] == 8);
	CHECK(table.resolved_count() == 1); // it was never unusable
}

TEST_CASE("a gateway that is silent for minutes is asked for every 400 ms, and used when it answers")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = world.in_use(table, address(200));
	world.kernel.answering.clear();
	world.forget_all(table);
	world.pass(table, NextHopTable::trust_ns - ms);
	CHECK(world.is_usable(index));
	world.pass(table, 2 * ms);
	CHECK_FALSE(world.is_usable(index));

	world.pass(table, 180 * second);
	world.kernel.managed.clear();
	world.pass(table, 10 * second);
	CHECK(world.kernel.managed.size() == 10 * second / NextHopTable::longest_pause_ns);

	world.kernel.answering[address(1)] = some_mac;
	world.pass(table, NextHopTable::longest_pause_ns); // asked, answered,
	table.doubt(gateway);                              // reported
	table.look();
	CHECK(world.is_usable(index));
}

TEST_CASE("whom no flow uses is asked for a few times for each packet, not for ever")
{
	World world;
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = table.resolve(address(5));
	world.pass(table, 100 * second);
	CHECK(world.kernel.managed.size() == NextHopTable::asks_without_flow);
	CHECK(table.resolve(address(5)) == index); // from the cache
	CHECK(world.kernel.managed.size() == NextHopTable::asks_without_flow + 1);
}

TEST_CASE("a thousand silent hosts cost no more questions than the limit, and no gateway waits for them")
{
	World world;
	world.hops.resize(3000);
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	for (std::uint32_t host = 0; host < 2000; host++) {
		const Address who = ipv4(0x0a000100 + host);
		world.kernel.routes[who] = {inside_ifindex, who};
		world.kernel.neighbours[who] = {some_mac, true};
		world.in_use(table, who);
	}
	world.answers(address(1));
	world.in_use(table, address(200));
	world.kernel.neighbours.clear();
	world.kernel.answering.clear();
	table.doubt_everything();
	world.pass(table, 60 * second);
	world.kernel.managed.clear();
	world.pass(table, 10 * second);
	const auto to_gateway = std::ranges::count(world.kernel.managed, gateway);
	CHECK(to_gateway >= 10 * second / NextHopTable::longest_pause_ns - 1);
	const auto to_hosts = static_cast<std::uint64_t>(std::ssize(world.kernel.managed) - to_gateway);
	CHECK(to_hosts <= 10 * NextHopTable::asks_per_second + 1);
	CHECK(to_hosts >= 9 * NextHopTable::asks_per_second);
	std::set<Address> hosts;
	for (const Neighbour &asked : world.kernel.managed)
		hosts.insert(asked.address);
	CHECK(hosts.size() > 1900); // everybody has a turn
}

TEST_CASE("a route that changes is asked for again, and flows are told when its neighbour is resolved")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t before = table.resolve(address(200));
	world.kernel.routes[address(200)] = {outside_ifindex, address(2)};
	CHECK(table.resolve(address(200)) == before);
	const std::uint32_t epoch = table.route_epoch();
	table.on_routes_changed();
	CHECK(table.route_epoch() != epoch);
	const std::uint16_t after = table.resolve(address(200));
	CHECK(after != before);
	CHECK_FALSE(world.is_usable(after));

	const std::uint32_t unresolved_epoch = table.route_epoch();
	world.answers(address(2));
	table.doubt(Neighbour{outside_ifindex, address(2)});
	table.look();
	CHECK(table.route_epoch() != unresolved_epoch);
}

TEST_CASE("a link that changes its MAC or MTU changes every next hop on it")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = world.in_use(table, address(1));
	const std::uint32_t epoch = table.route_epoch();
	world.kernel.links[outside_ifindex] = {other_mac, 10000, true};
	table.doubt_link(outside_ifindex);
	table.look();
	CHECK(world.read(index).source_mac[5] == 8);
	CHECK(world.read(index).mtu_bytes == NW_MTU_MAX_BYTES);
	CHECK(table.route_epoch() != epoch); // routes may have gone with it, which nobody reports
}

TEST_CASE("a link without carrier has no next hops after a while, asks for nobody, and asks at once when it "
	  "is back")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = world.in_use(table, address(1));
	world.kernel.links[outside_ifindex].is_up = false;
	table.doubt_link(outside_ifindex);
	world.forget_all(table);
	table.look();
	world.pass(table, 10 * second);
	CHECK_FALSE(world.is_usable(index));
	CHECK(world.kernel.managed.empty());

	world.kernel.links[outside_ifindex].is_up = true;
	table.doubt_link(outside_ifindex);
	table.look();
	CHECK(world.kernel.managed == std::vector{gateway});
	table.doubt(gateway);
	table.look();
	CHECK(world.is_usable(index));
}

TEST_CASE("lost reports are made up for: links, neighbours and routes are read again")
{
	World world;
	world.answers(address(1));
	world.answers(address(2));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t first = world.in_use(table, address(1)),
			    second_hop = world.in_use(table, address(2));
	const std::uint32_t epoch = table.route_epoch();
	world.answers(address(1), other_mac); // none of this is reported
	world.kernel.neighbours.erase(address(2));
	world.kernel.links[outside_ifindex].mtu_bytes = 1300;
	world.kernel.managed.clear();
	table.doubt_everything();
	world.pass(table, NextHopTable::first_pause_ns);
	CHECK(world.read(first).destination_mac[5] == 8);
	CHECK(world.read(first).mtu_bytes == 1300);
	CHECK(world.is_usable(second_hop));
	CHECK(world.kernel.managed == std::vector<Neighbour>{{outside_ifindex, address(2)}});
	CHECK(table.route_epoch() != epoch);
}

TEST_CASE("what was never reported at all is found by itself")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = world.in_use(table, address(1));
	world.answers(address(1), other_mac);
	table.tidy(world.kernel.now);
	table.look();
	CHECK(world.read(index).destination_mac[5] == 8);
}

TEST_CASE("a restarted poller finds its indices as they were, and half-written ones unresolved")
{
	World world;
	world.answers(address(1));
	world.answers(address(2));
	std::uint16_t first = 0, second_hop = 0;
	{
		NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
		first = table.resolve(address(1));
		second_hop = table.resolve(address(2));
	}
	world.hops[second_hop].sequence++;
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	CHECK(table.hold(first));
	CHECK(table.hold(second_hop));
	CHECK_FALSE(table.hold(0));
	CHECK_FALSE(table.hold(7));
	CHECK_FALSE(table.hold(8));
	CHECK(table.resolve(address(1)) == first);
	CHECK(world.is_usable(first));
	CHECK_FALSE(world.is_usable(second_hop));
	table.look();
	CHECK(world.is_usable(second_hop));
}

TEST_CASE("a port that was made anew has the neighbours of the old one, and the old poller sees that it lost "
	  "it")
{
	World world;
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t index = world.in_use(table, address(200));
	CHECK_FALSE(table.has_lost_port());

	constexpr std::uint32_t new_ifindex = 20;
	world.kernel.links.erase(outside_ifindex);
	world.kernel.links[new_ifindex] = {other_mac, 1280, true};
	world.config.port[1].ifindex = new_ifindex;
	world.config.port[1].mtu_bytes = 1280;
	CHECK(table.has_lost_port());

	NextHopTable next(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	CHECK(next.hold(index));
	CHECK(world.is_usable(index));
	CHECK(world.read(index).ifindex == new_ifindex);
	CHECK(world.read(index).mtu_bytes == 1280);
	CHECK_FALSE(next.has_lost_port());
}

TEST_CASE("an index that nobody held for five minutes is given back, a held one never")
{
	constexpr std::uint64_t minute_ns = 60 * second;
	World world;
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t held = table.resolve(address(1));
	REQUIRE(table.hold(held));
	for (std::uint8_t last = 2; last <= 7; last++)
		REQUIRE(table.resolve(address(last)) != 0);
	CHECK(table.resolve(address(8)) == 0); // seven indices are all there are
	for (std::uint64_t minute = 1; minute <= 7; minute++)
		table.tidy(minute * minute_ns);
	CHECK(world.kernel.forgotten.size() == 6);
	CHECK(table.unresolved() == 1);
	table.look(); // what is gone leaves every list
	CHECK(table.resolve(address(8)) != 0);
	CHECK(table.resolve(address(1)) == held);

	table.release(held);
	for (std::uint64_t minute = 10; minute <= 17; minute++)
		table.tidy(minute * minute_ns);
	CHECK_FALSE(table.hold(held));
}

TEST_CASE("a neighbour of IPv6 is another one than the IPv4 address that it ends in, and is taken over too")
{
	World world;
	const Address six(Address::Bytes{0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 203, 0, 113, 1});
	world.kernel.routes[six] = {outside_ifindex, six};
	world.answers(six, other_mac);
	world.answers(address(1));
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	const std::uint16_t four = table.resolve(address(1));
	CHECK_FALSE(table.has_met_ipv6());
	const std::uint16_t index = table.resolve(six);
	CHECK(index != four);
	CHECK(world.read(index).destination_mac[5] == other_mac[5]);

	NextHopTable next(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	CHECK(next.has_met_ipv6());
	CHECK(next.hold(index));
	CHECK(next.resolve(six) == index);
}

TEST_CASE("an IPv4 route with an IPv6 gateway makes the table follow IPv6 neighbours")
{
	World world;
	const Address router(Address::Bytes{0xfe, 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
	world.kernel.routes[address(77)] = {outside_ifindex, router};
	world.answers(router, other_mac);
	NextHopTable table(world.hops, world.ipv6_neighbours, world.config, world.kernel);
	CHECK(world.read(table.resolve(address(77))).destination_mac[5] == other_mac[5]);
	CHECK(table.has_met_ipv6());
}
