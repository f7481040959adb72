// Tests that the range index and the B-trees give every address the same number.
#include "policy/classifier/range_index.h"

#include "abi/range_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <random>

using namespace neuwerk;

namespace {

__extension__ using Bits = unsigned __int128;

Address address_of(Bits bits)
{
	return std::bit_cast<Address>(std::array{htobe64(static_cast<std::uint64_t>(bits >> 64)),
						 htobe64(static_cast<std::uint64_t>(bits))});
}

// Clustered prefixes of all lengths, and the addresses at their boundaries.
struct Prefixes {
	Prefixes(std::size_t count, unsigned seed)
	{
		std::mt19937_64 random(seed);
		const auto any = [&] { return Bits{random()} << 64 | random(); };
		const std::array sites{Bits{0}, ~Bits{0}, any(), any()};
		while (networks.size() < count) {
			const Bits inside = sites[random() % sites.size()] ^ any() >> random() % 4 * 40;
			const auto length = static_cast<std::uint8_t>(1 + random() % 128);
			add(inside, length, any());
		}
	}
	Prefixes() = default;

	void add(Bits inside, std::uint8_t length, Bits other_probe)
	{
		const Bits size = Bits{1} << (128 - length), first = inside & -size;
		networks.push_back({address_of(first), length});
		for (const Bits each :
		     {first - 1, first, inside, first + size - 1, first + size, other_probe})
			if (!address_of(each).is_ipv4())
				probes.push_back(address_of(each));
	}

	[[nodiscard]] policy::Classifier compile(decltype(policy::diagram_of) &compiler,
						 policy::Budget budget = {}) const
	{
		policy::Entries entries{.entries = {{.group = NW_NO_GROUP}}};
		entries.families = {policy::Ipv6Ranges(networks),
				    policy::Ipv6Ranges(std::span(networks).first(networks.size() / 2))};
		policy::Work work;
		return compiler(entries, budget, work).value();
	}
	[[nodiscard]] std::size_t count_differences(const policy::Classifier &a,
						    const policy::Classifier &b) const
	{
		return std::ranges::count_if(probes, [&](const Address &address) {
			return values_of(a, {address, address}) != values_of(b, {address, address});
		});
	}

	std::vector<Network> networks;
	std::vector<Address> probes;
};

} // namespace

TEST_CASE("the range index numbers addresses as the B-trees do, and almost never needs them")
{
	std::size_t probe_count = 0, fallback_count = 0;
	for (unsigned count = 1; count < 5000; count += 1 + count / 16) {
		CAPTURE(count);
		const Prefixes prefixes(count, count);
		const policy::Classifier plain = prefixes.compile(policy::diagram_of);
		policy::Classifier indexed = prefixes.compile(policy::classifier_of);
		REQUIRE(prefixes.count_differences(plain, indexed) == 0);
		std::fill_n(indexed.nodes.begin(), NW_REF_INDEX(indexed.families), nw_policy_node{});
		probe_count += prefixes.probes.size();
		fallback_count += prefixes.count_differences(plain, indexed);
	}
	CHECK(fallback_count < probe_count / 20);
}

TEST_CASE("the range index is exact where short keys reach their largest count and value")
{
	for (const std::uint8_t length : {40, 64, 100, 128})
		for (std::uint64_t distance = 0xfffffffb; distance <= 0x100000001; distance++)
			for (unsigned count = 1; count <= NW_INDEX_SHORT_KEYS; count++) {
				const Bits site = Bits{0x20} << 120, unit = Bits{1} << (128 - length);
				Prefixes prefixes;
				for (unsigned i = 1; i <= count; i++)
					prefixes.add(site + i * unit, length, site + i * (unit << 32));
				prefixes.add(site + distance * unit, length, 0);
				REQUIRE(prefixes.count_differences(prefixes.compile(policy::diagram_of),
								   prefixes.compile(policy::classifier_of)) ==
					0);
			}
}

// The flags must stay NW_INDEX_FINAL alone: that sends a release without short keys to the B-tree.
TEST_CASE("short keys keep their pinned format")
{
	Prefixes prefixes;
	for (const std::uint64_t site : {0x20010db80001, 0x20010db80005})
		prefixes.add(Bits{site} << 80, 48, 0);
	const policy::Classifier indexed = prefixes.compile(policy::classifier_of);
	const std::uint32_t head = NW_REF_INDEX(indexed.families);
	const auto families = std::bit_cast<nw_families>(indexed.nodes[head]);
	const std::array step{0x00070000u, 0x20000db8u, 0xf0000000u, (head + 1) << 10 | 0x108};
	CHECK(std::ranges::equal(std::span(families.zero).first(step.size()), step));
	const auto node = std::bit_cast<nw_short_keys>(indexed.nodes.at(head + 1));
	const std::array keys{0xfffffff9u, 0xfffffffau, 0xfffffffdu, 0xfffffffeu, 0xffffffffu};
	CHECK(std::ranges::equal(std::span(node.key).first(keys.size()), keys));
}

TEST_CASE("a reader that ignores the range index finds the tables unchanged")
{
	const Prefixes prefixes(1000, 1);
	const policy::Classifier plain = prefixes.compile(policy::diagram_of),
				 indexed = prefixes.compile(policy::classifier_of);
	REQUIRE(indexed.nodes.size() > plain.nodes.size());
	CHECK(indexed.families == plain.families);
	const std::size_t bytes =
		NW_REF_INDEX(plain.families) * sizeof(nw_policy_node) + offsetof(nw_families, zero);
	CHECK(std::ranges::equal(as_bytes(std::span(plain.nodes)).first(bytes),
				 as_bytes(std::span(indexed.nodes)).first(bytes)));
}

TEST_CASE("a policy without room for the range index is still accepted")
{
	const Prefixes prefixes(1000, 1);
	const policy::Classifier plain = prefixes.compile(policy::diagram_of);
	for (auto nodes = static_cast<std::uint32_t>(plain.nodes.size()); nodes < 3 * plain.nodes.size();
	     nodes += 50) {
		const policy::Classifier tight = prefixes.compile(policy::classifier_of, {.nodes = nodes});
		CHECK(tight.nodes.size() <= nodes);
		CHECK(prefixes.count_differences(plain, tight) == 0);
	}
}
