// Compares the set store with a plain list of entries, and tests its limits, failures and restarts.
#include "controller/sets/addresses/set_store.h"

#include "base/address.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>
#include <random>

using namespace neuwerk;
using namespace neuwerk::address_sets;
using namespace std::chrono_literals;

namespace {

struct TestMemory : HeapMemory {
	Result<> grow(std::uint32_t node_count) override
	{
		return is_full ? fail(ErrorKind::unavailable, "no memory") : HeapMemory::grow(node_count);
	}
	Result<> wait_for_readers() override
	{
		wait_count++;
		return {};
	}
	void reevaluate_flows() override
	{
		version++;
	}

	bool is_full = false;
	int version = 0, wait_count = 0;
};

struct StoreFixture {
	[[nodiscard]] std::string sets_of(const Address &address) const
	{
		std::string names;
		for (const Match &match : store->lookup(address))
			names += match.set + ' ';
		return names;
	}
	[[nodiscard]] std::string sets_of(const char *address) const
	{
		return sets_of(parse_address(address).value());
	}

	TestMemory memory;
	ManualClock clock;
	std::optional<SetStore> store{std::in_place, memory, clock};
};

Entry entry(const char *network, const char *origin = "", Instant expiry = Instant::max())
{
	return {parse_network(network).value(), false, expiry, std::make_shared<std::string>(origin)};
}

// Returns 10.0.0.0, 10.0.0.2 and so on.
std::vector<Entry> hosts(std::uint32_t count)
{
	std::vector<Entry> entries;
	for (std::uint32_t i = 0; i < count; i++)
		entries.push_back({{ipv4(0x0a000000 + 2 * i), 32}});
	return entries;
}

// Applies each random operation to the store and to plain lists.
struct Simulation : StoreFixture {
	explicit Simulation(unsigned seed) : random(seed) {}

	// Few bits vary, so prefixes overlap, and they touch both ends and the middle of the key.
	Address any_address()
	{
		Address::Bytes bytes;
		bytes.fill(random() % 2 ? 0xff : 0);
		bytes[7] ^= random() % 2;
		bytes[14] ^= random() % 8;
		bytes[15] = random();
		return random() % 2 ? Address(bytes)
				    : ipv4(bytes[0] * 0x1010000u | bytes[14] << 8 | bytes[15]);
	}

	std::vector<Entry> any_entries(std::size_t count)
	{
		std::vector<Entry> entries;
		while (entries.size() < count) {
			const Address address = any_address();
			const unsigned host_bits = random() % (count < 4 ? address.bit_count() + 1 : 3);
			entries.push_back(
				{Network::around(address, address.bit_count() - host_bits), random() % 8 == 0,
				 random() % 2 ? Instant::max() : clock.now() + 1s * int(random() % 9),
				 origins[random() % 2]});
		}
		return entries;
	}

	void update(const std::string &name, std::vector<Entry> &list)
	{
		std::vector<Entry> add = any_entries(random() % 2 ? random() % 4 : 200),
				   remove = any_entries(1);
		std::ranges::sample(list, std::back_inserter(remove), int(random() % 300), random);
		REQUIRE(store->update(name, add, remove));
		remove.insert(remove.end(), add.begin(), add.end());
		for (const Entry &gone : remove)
			std::erase_if(list, [&](const Entry &old) {
				return old.network == gone.network && old.origin == gone.origin &&
				       old.is_exception == gone.is_exception;
			});
		list.insert(list.end(), add.begin(), add.end());
	}

	void step()
	{
		const std::string name = std::array{"a", blocks_set, "c"}[random() % 3];
		std::vector<Entry> &list = model[name];
		switch (random() % 10) {
		case 0:
			list.resize(list.size() / 2);
			std::ranges::copy(any_entries(random() % 1000), std::back_inserter(list));
			REQUIRE(store->replace(name, list));
			break;
		case 1:
			clock.advance(2s);
			REQUIRE(store->remove_expired());
			break;
		case 2:
			list.clear();
			REQUIRE(store->erase(name));
			break;
		case 3:
			store.emplace(memory, clock);
			compare();
			list.resize(list.size() / 2);
			for (const auto &[each, content] : model)
				REQUIRE(store->replace(each, content));
			break;
		default:
			update(name, list);
		}
	}

	void compare()
	{
		for (int i = 0; i < 50; i++) {
			const Address address = any_address();
			std::string expected;
			for (const auto &[name, list] : model) {
				bool is_in = false, is_excepted = false;
				for (const Entry &each : list)
					if (each.expiry > clock.now() && each.network.contains(address))
						(each.is_exception ? is_excepted : is_in) = true;
				expected += is_in && !is_excepted ? name + ' ' : "";
			}
			REQUIRE_MESSAGE(sets_of(address) == expected, format_address(address));
		}
	}

	std::mt19937 random;
	const std::array<std::shared_ptr<const std::string>, 2> origins{
		nullptr, std::make_shared<std::string>("feed")};
	std::map<std::string, std::vector<Entry>> model;
};

} // namespace

TEST_CASE("after any sequence of changes, expiries and restarts, a lookup agrees with a plain list")
{
	for (unsigned seed = 0; seed < 4; seed++) {
		CAPTURE(seed);
		Simulation simulation(seed);
		for (int i = 0; i < 100; i++) {
			simulation.step();
			simulation.compare();
		}
		for (const auto &[name, list] : simulation.model)
			REQUIRE(simulation.store->erase(name));
		CHECK(simulation.memory.nodes()[0].roots == 0);
	}
}

TEST_CASE_FIXTURE(StoreFixture, "one change writes few nodes, and reuses a node only after a grace period")
{
	REQUIRE(store->replace("a", hosts(50'000)));
	const std::vector before(memory.nodes().begin(), memory.nodes().end());
	REQUIRE(store->update("a", {}, {entry("10.0.1.0")}));
	int written_count = 0;
	for (std::size_t i = 0; i < before.size(); i++)
		written_count += std::memcmp(&before[i].ipv4, &memory.nodes()[i].ipv4,
					     sizeof(nw_set_ipv4_branch)) != 0;
	CHECK(written_count <= 6);
	memory.wait_count = 0;
	for (const Entry &host : hosts(5000))
		REQUIRE(store->update("a", {}, {host}));
	CHECK(memory.nodes().size() <= 2 * before.size());
	CHECK(memory.wait_count > 0);
	CHECK(memory.wait_count < 100);
}

TEST_CASE_FIXTURE(StoreFixture, "a change that runs out of memory leaves nothing behind")
{
	REQUIRE(store->replace("a", {entry("2001:db8::/32")}));
	memory.is_full = true;
	CHECK(store->replace("a", hosts(50'000)).error().what == "address set 'a': no memory");
	CHECK_FALSE(store->replace("b", hosts(50'000)));
	CHECK(sets_of("2001:db8::1") == "a ");
	CHECK(sets_of("10.0.0.0") == "");
	CHECK(store->list().size() == 1);
	CHECK(store->list()[0].entry_count == 1);
	CHECK(store->update("a", hosts(1), {}));
	CHECK(sets_of("10.0.0.0") == "a ");
}

TEST_CASE_FIXTURE(StoreFixture,
		  "limits and invalid input are refused, but never a block for another set's size")
{
	store.emplace(memory, clock, 10);
	REQUIRE(store->replace("a", hosts(10)));
	CHECK(store->replace("b", hosts(1)).error().what ==
	      "address set 'b': 11 entries exceed the limit of 10 for all sets together");
	CHECK_FALSE(store->replace(std::string(NW_SET_NAME_BYTES, 'n'), {}));
	CHECK_FALSE(store->replace("a", {{{ipv4(1), 24}}}));
	CHECK_FALSE(store->replace("a", {{{ipv4(1), 33}}}));
	for (int id = 2; id < NW_SET_LIMIT; id++)
		REQUIRE(store->replace(std::to_string(id), {}));
	CHECK(store->replace("b", {}).error().kind == ErrorKind::resource_exhausted);
	CHECK(store->replace(blocks_set, hosts(1)));
}

TEST_CASE_FIXTURE(StoreFixture,
		  "flows are evaluated again when a set gains or loses an address, and only then")
{
	REQUIRE(store->replace("a", {entry("10.0.0.0/8", "", clock.now() + 1s)}));
	REQUIRE(store->replace("a", {entry("10.0.0.0/8", "", clock.now() + 2s)}));
	REQUIRE(store->replace(blocks_set, hosts(1)));
	CHECK(memory.version == 1);
	clock.advance(2s);
	REQUIRE(store->remove_expired());
	CHECK(memory.version == 2);
	store.emplace(memory, clock);
	CHECK(store->update("a", hosts(1), {}).error().kind == ErrorKind::conflict);
}

// https://github.com/crowdsecurity/crowdsec/issues/1244
TEST_CASE_FIXTURE(StoreFixture, "an address stays in a set until its last origin expires")
{
	REQUIRE(store->replace("a", {entry("192.0.2.4", "long", clock.now() + 4h),
				     entry("192.0.2.4", "short", clock.now() + 2h)}));
	CHECK(store->lookup(ipv4(0xc0000204)).at(0).entries.size() == 2);
	clock.advance(3h);
	REQUIRE(store->remove_expired());
	CHECK(*store->lookup(ipv4(0xc0000204)).at(0).entries.at(0).origin == "long");
}

// https://github.com/cilium/cilium/issues/22610
TEST_CASE_FIXTURE(StoreFixture, "a prefix of length 0 contains only its own family")
{
	REQUIRE(store->replace("four", {entry("0.0.0.0/0")}));
	REQUIRE(store->replace("six", {entry("::/0")}));
	CHECK(sets_of("192.0.2.1") == "four ");
	CHECK(sets_of("::c000:201") == "six ");
}
