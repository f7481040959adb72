// Compares the fast paths for answers and for patterns with the general paths.
#include "features/dns/proxy/answer.h"
#include "features/dns/proxy/test_world.h"
#include "policy/regex/regex.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::names;
using namespace neuwerk::names::test;

namespace {

std::string random_address_answer(std::mt19937 &random)
{
	const std::uint16_t kind = random() % 2 ? type::a : type::aaaa;
	std::vector<std::string> records(random() % 4);
	for (std::string &each : records) {
		const std::string address(kind == type::a ? 4 : 16, static_cast<char>(120 + random() % 8));
		const auto ttl_s = static_cast<std::uint32_t>(random() >> random() % 32);
		each = numbers({0xc000 | header_bytes}) + record("", kind, address, ttl_s).substr(1);
	}
	std::string message =
		response(query("wWw.Example.com", kind), records, random() % 2 ? flag::authentic : 0);
	if (random() % 2) {
		message += '\0' + numbers({type::opt, 1232, 0, 0, 0});
		set_number(message, 10, 1);
	}
	if (random() % 2)
		message[random() % message.size()] = static_cast<char>(random() % 4);
	return message;
}

auto fields_of(const Answer &answer)
{
	return std::tie(answer.message, answer.ttl_offsets, answer.rcode, answer.lifetime_s, answer.addresses,
			answer.address_ttl_s, answer.protected_address);
}

} // namespace

TEST_CASE("plain address answers are read as ldns reads them")
{
	const std::vector<Network> networks = protected_networks({}, false);
	std::mt19937 random(1); // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
	int compared_count = 0;
	for (int round = 0; round < 20'000; round++) {
		const std::string message = random_address_answer(random);
		const auto fast =
			question_of(message).empty() ? std::nullopt : read_answer(message, {networks});
		if (!fast || fast->addresses.empty())
			continue;
		CAPTURE(round);
		const auto general =
			read_answer(message + '\0', {networks}); // Only ldns accepts a trailing byte.
		REQUIRE(general);
		REQUIRE((fields_of(*fast) == fields_of(*general)));
		compared_count++;
	}
	CHECK(compared_count > 5'000);
}

TEST_CASE("domain patterns match the same names with and without an automaton")
{
	std::vector<std::string> plain, grouped;
	for (const char *prefix : {"^", R"(\.)", R"((^|\.))", ""})
		for (const char *domain : {"a", "ab", R"(a\.b)", R"(\.a)", R"(b\.)", R"(a\.a)"}) {
			plain.push_back(text(prefix, domain, '$'));
			grouped.push_back(text('(', plain.back(), ')'));
		}
	const policy::NamePatterns indexed(plain), automaton(grouped);
	std::vector<std::string> names{""};
	for (std::size_t at = 0; at < 1000; at++) {
		const std::string name = names[at];
		CAPTURE(name);
		REQUIRE(indexed.matches(name) == automaton.matches(name));
		for (const char next : {'a', 'b', '.'})
			names.push_back(name + next);
	}
}
