// Checks that docs/reference/policy.md lists exactly the keys of the language, and that its examples are
// valid.
#include "base/text.h"
#include "policy/language/language.h"
#include "policy/policy.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>

using namespace neuwerk;

namespace {

std::string page()
{
	std::ifstream file(NW_POLICY_PAGE);
	return {std::istreambuf_iterator<char>(file), {}};
}

// Returns each text between `open` and `close`.
std::vector<std::string> pieces(std::string_view words, std::string_view open, std::string_view close)
{
	std::vector<std::string> out;
	for (std::size_t at = 0; (at = words.find(open, at)) != std::string_view::npos;) {
		at += open.size();
		const std::size_t end = words.find(close, at);
		if (end == std::string_view::npos)
			break;
		out.emplace_back(words.substr(at, end - at));
		at = end + close.size();
	}
	return out;
}

// The names in the first cell of each row.
std::vector<std::string> documented_keys()
{
	std::vector<std::string> keys;
	for (const std::string &cell : pieces(page(), "\n| `", " |"))
		std::ranges::copy(pieces('`' + cell, "`", "`"), std::back_inserter(keys));
	return keys;
}

// `match.proto` stands for source_groups[].rules[].match.proto.
bool stands_for(std::string_view name, std::string_view path)
{
	return path == name || path.ends_with(text('.', name));
}

} // namespace

TEST_CASE("the reference has a row for every key, and none for a key that is gone")
{
	const std::vector<std::string> documented = documented_keys(), known = policy::known_keys();
	REQUIRE(known.size() > 50);
	for (const std::string &path : known)
		CHECK_MESSAGE(
			std::ranges::any_of(documented, [&](auto &name) { return stands_for(name, path); }),
			path);
	for (const std::string &name : documented)
		CHECK_MESSAGE(std::ranges::any_of(known, [&](auto &path) { return stands_for(name, path); }),
			      name);
}

TEST_CASE("every example of the reference is valid, and does what it says")
{
	const std::vector<std::string> examples = pieces(page(), "```yaml\n", "```");
	REQUIRE(examples.size() >= 5);
	for (const std::string &example : examples) {
		CAPTURE(example);
		const auto accepted = policy::accept(example, policy::Syntax::yaml, {});
		REQUIRE_MESSAGE(accepted, (accepted ? "" : accepted.error().what));
		const auto compiled = policy::compile(accepted->policy, {{{ipv4(0x0a000000), 8}}}, {});
		REQUIRE(compiled);
		for (const policy::TestResult &result : policy::run_tests(accepted->policy, *compiled))
			CHECK_MESSAGE(result.passed, result.what);
	}
}
