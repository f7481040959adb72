// A typing error in a policy is refused, or lets no packet through that the policy denies. The test puts one
// random error into each of many random policies.
//
// A failure prints its seed; NW_SEED=<that seed> starts with it.
#include "properties/random_policy.h"

#include "abi/verdict.h"
#include "base/text.h"

#include <doctest/doctest.h>

#include <cctype>
#include <string>
#include <utility>
#include <vector>

using namespace neuwerk;

namespace {

constexpr std::uint64_t policy_count = 1000;
constexpr std::size_t example_limit_count = 1000;

bool is_letter(char c)
{
	return std::isalpha(static_cast<unsigned char>(c)) != 0;
}

std::vector<std::size_t> letters_of(const std::string &document)
{
	std::vector<std::size_t> places;
	for (std::size_t i = 0; i + 1 < document.size(); i++)
		if (is_letter(document[i]))
			places.push_back(i);
	return places;
}

// Replaces a key by its name in other firewalls. Returns "" if the document has no such key.
std::string with_synonym(properties::Random &random, std::string document)
{
	const std::vector<std::pair<std::string, std::vector<std::string>>> synonyms = {
		{"proto:", {"protocol:", "ip_proto:"}},
		{"dst_ports:", {"ports:", "dst_port:", "dport:", "destination_ports:"}},
		{"src_ports:", {"src_port:", "sport:", "source_ports:"}},
		{"dst_cidrs:", {"dst:", "destination:", "cidrs:", "to:"}},
		{"icmp_types:", {"icmp_type:", "types:"}},
		{"default_action:", {"default:", "action:", "default_policy:"}},
		{"default_policy:", {"default:", "policy:", "default_action:"}},
		{"mode:", {"enforcement:", "state:"}},
		{"priority:", {"order:", "prio:"}},
		{"rules:", {"rule:", "policies:"}},
		{"match:", {"matches:", "when:"}},
	};
	std::vector<std::pair<std::size_t, std::size_t>> found; // offset and key index
	for (std::size_t k = 0; k < synonyms.size(); k++)
		for (std::size_t at = 0; (at = document.find(synonyms[k].first, at)) != std::string::npos;
		     at++)
			if (at == 0 || !(is_letter(document[at - 1]) || document[at - 1] == '_'))
				found.emplace_back(at, k);
	if (found.empty())
		return {};
	const auto [at, key] = random.pick(found);
	return document.replace(at, synonyms[key].first.size(), random.pick(synonyms[key].second));
}

// Drops, doubles or swaps one letter, or calls a key by another name.
std::string with_typo(properties::Random &random, std::string document)
{
	const std::size_t at = random.pick(letters_of(document));
	switch (random.below(4)) {
	case 0:
		return document.erase(at, 1);
	case 1:
		return document.insert(at, 1, document[at]);
	case 2:
		std::swap(document[at], document[at + 1]);
		return document;
	default:
		return with_synonym(random, std::move(document));
	}
}

// Packets that `typed` lets pass and `meant` does not.
std::size_t opened_count(const model::Policy &meant, const model::Policy &typed,
			 const policy::Surroundings &surroundings)
{
	const auto from = policy::compile(meant, surroundings, {});
	const auto to = policy::compile(typed, surroundings, {});
	REQUIRE(from);
	REQUIRE(to);
	const auto disagreement = policy::disagree(*from, *to, example_limit_count);
	CHECK(disagreement.complete);
	std::size_t count = 0;
	for (const auto &example : disagreement.examples)
		count += example.from.verdict != NW_VERDICT_forwarded_in_xdp &&
			 example.to.verdict == NW_VERDICT_forwarded_in_xdp;
	return count;
}

} // namespace

TEST_CASE("no typing error silently widens a policy")
{
	std::size_t refused_count = 0, harmless_count = 0;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + policy_count; seed++) {
		CAPTURE(seed);
		properties::Random random(seed);
		const model::Policy drawn = properties::random_policy(random, properties::Universe::corridor);
		const auto document = policy::to_yaml(policy::to_json(drawn));
		REQUIRE(document);
		const auto meant = policy::accept(*document, policy::Syntax::yaml, {});
		REQUIRE_MESSAGE(meant, (meant ? "" : meant.error().what));
		std::string slipped;
		while (slipped.empty() || slipped == *document)
			slipped = with_typo(random, *document);
		const auto typed = policy::accept(slipped, policy::Syntax::yaml, {});
		if (!typed) {
			refused_count++;
			continue;
		}
		harmless_count++;
		const auto surroundings = properties::random_surroundings(random);
		REQUIRE_MESSAGE(opened_count(meant->policy, typed->policy, surroundings) == 0, slipped);
	}
	MESSAGE(refused_count, " slips refused, ", harmless_count, " harmless");
	CHECK(refused_count > harmless_count);
}
