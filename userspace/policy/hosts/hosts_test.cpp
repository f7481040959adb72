// Tests the meaning of each form of an entry, and that the index finds the same entries as a scan.
#include "policy/hosts/hosts.h"

#include <doctest/doctest.h>

#include <random>

namespace neuwerk::hosts {

TEST_CASE("each form of an entry covers the names that the manual lists")
{
	const struct {
		const char *entry;
		std::vector<const char *> covered, others;
	} rows[] = {
		{"api.a.com", {"api.a.com"}, {"xapi.a.com", "x.api.a.com", "a.com", "api.a.com.x", ""}},
		{"*.a.com", {"x.a.com", "y.x.a.com"}, {"a.com", "xa.com", R"(x\046a.com)"}},
		{".a.com", {"a.com", "y.x.a.com"}, {"xa.com", "com"}},
		{"s3-*.a.com", {"s3-eu.a.com", "s3-.a.com"}, {"s3-eu.x.a.com", "b.s3-eu.a.com", "s3.a.com"}},
		{"auto.*.a.com", {"auto.x.a.com"}, {"auto.a.com", "auto.x.y.a.com"}},
		{"*.ab*b*ba.com", {"x.abbba.com", "y.x.ab1b2ba.com"}, {"x.abba.com", "abbba.com"}},
		{"*", {"", "com", "a.b.c"}, {}},
	};
	for (const auto &row : rows) {
		for (const std::string name : row.covered)
			CHECK_MESSAGE(covers(row.entry, name), name);
		for (const std::string name : row.others)
			CHECK_FALSE_MESSAGE(covers(row.entry, name), name);
	}
}

TEST_CASE("the index finds what a scan finds, and a damaged index is read within its bounds")
{
	std::mt19937 random(1); // NOLINT(bugprone-random-generator-seed,cert-*): a test must be repeatable
	const auto name_of = [&](std::size_t choices) {
		constexpr const char *labels[] = {"a", "b", "ab", "aab", "*", "a*", "*b", "a*b"};
		std::string name = labels[random() % choices];
		while (random() % 3 != 0 && name.size() < 12)
			name.append(".").append(labels[random() % choices]);
		return name;
	};
	std::vector<std::string> texts(300);
	std::vector<Entry> entries;
	for (std::string &text : texts) {
		text = (random() % 4 == 0 ? "." : "") + name_of(8) + ".a";
		entries.push_back({text, static_cast<std::uint32_t>(entries.size())});
	}
	const std::string index = build_index(entries);
	std::string damaged = index;
	for (int round = 0; round < 2000; round++) {
		const std::string name = name_of(4) + ".a";
		std::vector<std::uint32_t> wanted;
		for (const Entry &entry : entries)
			if (covers(entry.text, name))
				wanted.push_back(entry.value);
		REQUIRE(find(index, name) == wanted);
		damaged[random() % damaged.size()] = static_cast<char>(random());
		REQUIRE(find(damaged, name).size() <= entries.size());
	}
}

} // namespace neuwerk::hosts
