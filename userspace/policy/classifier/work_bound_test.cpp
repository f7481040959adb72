// Tests the lower bound of the compiler's work against the diagram builder.
#include "policy/classifier/work_bound.h"

#include "policy/classifier/compile.h"

#include <doctest/doctest.h>

#include <random>

using namespace neuwerk;

namespace {

// With `is_varied`, entries also share sets, match everything, audit, or need a grant or an address set.
policy::Entries overlapping_entries(unsigned seed, std::size_t count, bool is_varied)
{
	std::mt19937 random(seed);
	const auto below = [&](std::size_t end) { return static_cast<std::uint32_t>(random() % end); };
	const auto sometimes = [&] { return is_varied && below(2 + seed % 7) == 0; };
	policy::Entries all{.entries = std::vector<policy::Entry>(count)};
	for (std::size_t field = 0; field < NW_FIELD_COUNT; field++) {
		std::vector<policy::Intervals> &sets = all.sets[field];
		sets.push_back({{0, policy::field_max[field]}});
		for (policy::Entry &entry : all.entries) {
			const std::uint32_t first = below(count);
			sets.push_back(
				{{first, sometimes() ? policy::field_max[field] : first + below(count)}});
			entry.set[field] =
				sometimes() ? below(2) : static_cast<std::uint32_t>(sets.size() - 1);
		}
	}
	for (policy::Entry &entry : all.entries) {
		entry.decision.grant_set = sometimes();
		entry.address_set = sometimes();
		entry.in_audit_pass = entry.decision.grant_set == 0 && sometimes();
		entry.audit_denies = entry.in_audit_pass && below(2);
		all.has_audit_rules |= entry.in_audit_pass;
	}
	all.entries.push_back({.group = NW_NO_GROUP});
	return all;
}

bool is_too_complex(const policy::Entries &entries, std::uint64_t limit)
{
	policy::Work work(limit);
	spend_if_too_complex(entries, work);
	return work.is_spent();
}

} // namespace

TEST_CASE("the work bound never rejects what the diagram builder accepts")
{
	for (unsigned seed = 0; seed < 1000; seed++) {
		CAPTURE(seed);
		const policy::Entries entries = overlapping_entries(seed, 1 + seed % 23, seed % 4 != 0);
		std::uint64_t limit = 0; // becomes the largest one that the bound exceeds
		for (std::uint64_t step = 1u << 20; step != 0; step /= 2)
			limit += is_too_complex(entries, limit + step) ? step : 0;
		policy::Work work(limit);
		REQUIRE((limit == 0 || !compile_diagram(entries, {}, work)));
	}
}

TEST_CASE("the work bound recognises thousands of rules that overlap in every field")
{
	CHECK(is_too_complex(overlapping_entries(1, 5000, false), policy::Work::whole_limit));
}
