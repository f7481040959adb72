// Checks the rule hit counts, their file, the traffic history and the ranking.
#include "telemetry/usage/rule_usage.h"
#include "telemetry/usage/traffic_history.h"

#include "base/text.h"

#include <doctest/doctest.h>

namespace neuwerk::usage {

namespace {

// Each letter is the id of one rule.
void activate(RuleUsage &usage, std::string_view ids, std::uint32_t time_s)
{
	std::string document =
		"source_groups: [{id: g, mode: enforce, sources: {cidrs: [10.0.0.0/8]}, rules: ["
		"{id: '', action: deny, match: {proto: udp}},";
	for (const char id : ids)
		document += text("{id: ", id, ", action: allow, match: {}},");
	const auto compiled =
		policy::compile(policy::parse(document + "]}]", policy::Syntax::yaml).value(), {}, {})
			.value();
	usage.update([&] { return RuleUsage::ActivePolicy(time_s, compiled); }, time_s);
}

} // namespace

TEST_CASE("a count follows its rule when the rule moves, is removed and returns")
{
	RuleUsage usage;
	activate(usage, "ab", 100);
	usage.count("g", "b", 3, 150);
	activate(usage, "a", 200);
	usage.count("g", "c", 0, 299);
	activate(usage, "bca", 300);
	const auto described = [&](std::string_view rule) {
		const RuleCount count = usage.counts().of(rule_key("g", rule));
		return text(count.hits, " last ", count.last_used_s, " since ", count.counted_since_s);
	};
	CHECK(described("a") == "0 last 0 since 100");
	CHECK(described("b") == "3 last 150 since 100");
	CHECK(described("c") == "0 last 299 since 300");
	CHECK(rule_key("ab", "c") != rule_key("a", "bc"));
}

TEST_CASE("format 1 of the file rule-hits stays readable, and damage is noticed")
{
	using namespace std::string_literals;
	const std::string file = "neuwerk rule-hits 1\n"
				 "\x6f\x1a\xa1\xe9\x57\x35\x87\x69\x07\x00\x00\x00\x00\x00\x00\x00"
				 "\xc8\x00\x00\x00\x00\x00\x00\x00\x64\x00\x00\x00\x00\x00\x00\x00"
				 "\x40\x7e\x6a\xf4"s;
	const RuleCount count = decode(file).value().of(rule_key("apps", "web"));
	CHECK(count.hits == 7);
	CHECK(count.last_used_s == 200);
	CHECK(count.counted_since_s == 100);
	for (std::size_t at = 0; at < file.size(); at++) {
		std::string damaged = file;
		damaged[at] ^= 1;
		CHECK(!decode(damaged));
		CHECK(!decode(file.substr(0, at)));
	}
}

TEST_CASE("the history has bounded, finished steps, also after a counter or the clock is reset")
{
	TrafficHistory history;
	for (std::uint32_t time_s = 3000; time_s <= 4010; time_s += 5)
		history.sample({.new_flows = time_s}, time_s);
	CHECK(history.steps(0, 0).size() == 180);
	CHECK(history.steps(0, 4000).size() == 1);
	CHECK(history.steps(2, 0).rbegin()->first == 3600);
	CHECK(history.steps(2, 0).at(3000).new_flows == 300);
	history.sample({.new_flows = 2}, 4015);
	CHECK(history.steps(0, 0).at(4010).new_flows == 2);
	history.sample({.new_flows = 2}, 3500);
	CHECK(history.steps(0, 0).rbegin()->first == 3495);
}

TEST_CASE("a scan does not displace a frequent name, and old counts leave the range")
{
	Ranking ranking;
	for (int each = 0; each < 5000; each++)
		ranking.add(each % 100 == 0 ? "frequent" : text(each), 1, 100'000 + each / 3000 * 60);
	const Ranking::Top top = ranking.top(ranges[0], 100'100);
	CHECK(top.size() == Ranking::kept_count);
	CHECK(top.front() == Ranking::Top::value_type("frequent", 50));
	CHECK(ranking.top(ranges[0], 102'000).empty());
	CHECK(ranking.top(ranges[2], 102'000).front() == top.front());
}

} // namespace neuwerk::usage
