// Tests that the range index and the B-trees give every address the same number.
#include "policy/classifier/range_index.h"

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
		std::vector<Network> networks;
		while (networks.size() < count) {
			const Bits inside = sites[random() % sites.size()] ^ any() >> random() % 4 * 40;
			const auto length = static_cast<std::uint8_t>(1 + random() % 128);
			const Bits size = Bits{1} << (128 - length), first = inside & -size;
			networks.push_back({address_of(first), length});
			for (const Bits each :
			     {first - 1, first, inside, first + size - 1, first + size, any()})
				if (!address_of(each).is_ipv4())
					probes.push_back(address_of(each));
		}
		entries.families = {policy::Ipv6Ranges(networks),
				    policy::Ipv6Ranges(std::span(networks).first(count / 2))};
	}

	[[nodiscard]] policy::Classifier compile(decltype(policy::diagram_of) &compiler,
						 policy::Budget budget = {}) const
	{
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

	policy::Entries entries{.entries = {{.group = NW_NO_GROUP}}};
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
