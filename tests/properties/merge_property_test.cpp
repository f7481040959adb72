// A merge of two random edits reports a conflict or keeps both, and says if it opens what one of them closed.
#include "abi/verdict.h"
#include "base/address.h"
#include "base/text.h"
#include "controller/modes/leaderless/merged_policy.h"
#include "policy/dns/connection.h"
#include "policy/document/document.h"
#include "policy/merge/merge.h"
#include "policy/merge/values.h"
#include "policy/merge/pairing.h"
#include "properties/edited_policies.h"
#include "properties/generate.h"

#include <doctest/doctest.h>

namespace {

using namespace neuwerk;
using namespace neuwerk::policy;
using merging::value_at;
using properties::NumberedItem;
using properties::NumberedPolicy;

constexpr std::size_t merge_count = 2000;
constexpr int first_of_mine = 100, first_of_theirs = 175;

using Items = std::vector<NumberedItem>;

std::optional<std::size_t> place_of(const Items &items, int number)
{
	const auto found = std::ranges::find(items, number, &NumberedItem::number);
	return found == items.end() ? std::nullopt : std::optional<std::size_t>(found - items.begin());
}

// A side that lacks the value has not changed it.
template <typename Value>
Value with_both_changes(const ThreeWay<std::optional<Value>> &values)
{
	const auto &[base, mine, theirs] = values;
	const bool has_mine = mine && mine != base, has_theirs = theirs && theirs != base;
	REQUIRE_MESSAGE((!has_mine || !has_theirs || mine == theirs), "both sides change it");
	return (has_mine ? mine : has_theirs ? theirs : base).value();
}

bool has_edits(const NumberedItem &base, const NumberedItem &side)
{
	return NumberedPolicy{{},
			      {{.name = base.name, .description = base.description, .effect = base.effect}}}
			       .yaml() !=
		       NumberedPolicy{
			       {},
			       {{.name = side.name, .description = side.description, .effect = side.effect}}}
			       .yaml() ||
	       !std::ranges::equal(base.rules, side.rules, [](const auto &a, const auto &b) {
		       return a.number == b.number && !has_edits(a, b);
	       });
}

void check_order(const ThreeWay<Items> &lists, const Items &merged)
{
	for (std::size_t second = 0; second < merged.size(); second++)
		for (std::size_t first = 0; first < second; first++) {
			const auto orders = lists.transform([&](const Items &items) {
				const auto one = place_of(items, merged[first].number),
					   other = place_of(items, merged[second].number);
				return one && other ? std::optional(one < other) : std::nullopt;
			});
			if (orders.mine || orders.theirs)
				REQUIRE_MESSAGE(with_both_changes(orders), merged[first].name, " is before ",
						merged[second].name);
		}
}

// Returns the items that both edits lead to, in the order of `written`. It checks that order.
Items expected_items(const ThreeWay<Items> &lists, const Node &written, Kind kind)
{
	Items expected;
	for (const Node &node : merging::in_evaluation_order(written.items(), kind)) {
		const int number = static_cast<int>(value_at(node, "x-number").integer());
		const auto field = [&]<typename Value>(Value NumberedItem::*member) {
			return lists.transform([&](const Items &items) {
				return place_of(items, number).transform([&](std::size_t place) {
					return items[place].*member;
				});
			});
		};
		const auto rules = field(&NumberedItem::rules).transform([](const auto &each) {
			return each.value_or(Items());
		});
		// The keys of a group and the entries of a set merge one by one, so only the compiler checks
		// them.
		const auto effects = field(&NumberedItem::effect);
		const bool is_mixed = kind != Kind::rule && effects.base != effects.mine &&
				      effects.base != effects.theirs && effects.base;
		expected.push_back({number, with_both_changes(field(&NumberedItem::name)),
				    with_both_changes(field(&NumberedItem::description)),
				    is_mixed ? "mixed: true" : with_both_changes(effects),
				    with_both_changes(field(&NumberedItem::set)),
				    expected_items(rules, value_at(node, "rules"), Kind::rule)});
	}
	for (const Side side : edited_sides)
		for (const NumberedItem &item : lists[side]) {
			const auto original = place_of(lists.base, item.number);
			const bool is_deleted = original && !place_of(lists[opposite(side)], item.number);
			REQUIRE_MESSAGE(std::ranges::count(expected, item.number, &NumberedItem::number) ==
						(is_deleted ? 0 : 1),
					item.name);
			REQUIRE_MESSAGE(!(is_deleted && has_edits(lists.base[*original], item)),
					"the edit of ", item.name, " is lost");
		}
	if (kind != Kind::set)
		check_order(lists, expected);
	return expected;
}

Result<CompiledPolicy> compile_here(const model::Policy &policy)
{
	return compile(policy, {{parse_network("10.0.0.0/8").value()}}, {});
}

Result<std::unique_ptr<MergeVersion>> load_version(std::string_view document)
{
	auto parsed = NW_TRY(parse(document, syntax_of(document)));
	auto compiled = NW_TRY(compile_here(parsed));
	return std::make_unique<MergeVersion>(std::move(parsed), std::move(compiled));
}

std::vector<bool> probe_verdicts(std::string_view document)
{
	const auto version = load_version(document);
	REQUIRE_MESSAGE(version, version.error().what);
	std::vector<bool> verdicts;
	for (const char *client : {"10.0.0.5", "10.0.1.5"})
		for (const char *server : {"192.0.2.1", "192.0.2.2", "198.51.100.1", "203.0.113.1"})
			for (const char *name : {"", "a.test", "x.a.test"})
				for (const std::uint16_t port : {22, 443, 8080}) {
					const model::Packet packet{parse_address(client).value(),
								   parse_address(server).value(), 6, 50000,
								   port};
					verdicts.push_back(names::predict((*version)->compiled,
									  (*version)->rules, {packet, name})
								   .with_query()
								   .verdict == NW_VERDICT_forwarded_in_xdp);
				}
	return verdicts;
}

void check_edits_are_kept(const ThreeWay<NumberedPolicy> &policies, const Node &merged)
{
	const NumberedPolicy expected{
		expected_items(policies.transform([](const auto &each) { return each.sets; }),
			       value_at(merged, "sets"), Kind::set),
		expected_items(policies.transform([](const auto &each) { return each.groups; }),
			       value_at(merged, "source_groups"), Kind::group)};
	// It compares the sorted lists item by item, without their priorities.
	const auto compare = [](this const auto &self, const Node &wanted, const Node &got,
				Kind kind) -> void {
		const auto sorted = merging::in_evaluation_order(got.items(), kind);
		for (std::size_t index = 0; const Node &item : wanted.items()) {
			const auto omits = [](std::string_view key) {
				return key == "priority" || key == "rules";
			};
			if (!member(item, "mixed"))
				REQUIRE(merging::fingerprint(sorted.at(index), omits) ==
					merging::fingerprint(item, omits));
			self(value_at(item, "rules"), value_at(sorted.at(index++), "rules"), Kind::rule);
		}
	};
	const Node wanted = read_yaml(expected.yaml()).value();
	compare(value_at(wanted, "sets"), value_at(merged, "sets"), Kind::set);
	compare(value_at(wanted, "source_groups"), value_at(merged, "source_groups"), Kind::group);
}

// Returns whether a probe that one side closed is open.
bool check_reopenings(const ThreeWay<std::string_view> &documents, const std::string &merged,
		      const MergeCheck &check)
{
	const auto verdicts = documents.transform(probe_verdicts);
	const std::vector<bool> result = probe_verdicts(merged);
	bool is_reopened = false;
	for (const Side side : edited_sides)
		for (std::size_t probe = 0; probe < result.size(); probe++)
			if (verdicts.base[probe] && !verdicts[side][probe] && result[probe]) {
				is_reopened = true;
				REQUIRE_MESSAGE(
					std::ranges::count(check.reopened, side, &Reopening::closed_by) != 0,
					"probe ", probe);
			}
	return is_reopened;
}

Result<leaderless::PolicyText> merged_by_a_cluster(const ThreeWay<std::string_view> &documents)
{
	const auto texts = documents.transform([](std::string_view yaml) {
		return leaderless::PolicyText{
			accept(yaml, Syntax::yaml, {.writer = Writer::record}).value().stored,
			std::string(yaml)};
	});
	return daemon::merged_policy({texts.theirs, 3, {{texts.base, texts.mine, 2}}},
				     {compile_here, [](std::string document) {
					      return Result<std::string>(std::move(document));
				      }});
}

} // namespace

TEST_CASE("a merge reports a conflict or keeps both edits, and a cluster takes none that opens what a side "
	  "closed")
{
	std::size_t conflict_count = 0, reopened_count = 0, taken_count = 0, commented_count = 0;
	const std::uint64_t first = properties::seed_of_the_run();
	for (std::uint64_t seed = first; seed < first + merge_count; seed++) {
		properties::Random random(seed);
		const NumberedPolicy base = properties::random_numbered_policy(random);
		const ThreeWay<NumberedPolicy> policies{
			base, properties::randomly_edited(base, random, first_of_mine),
			properties::randomly_edited(base, random, first_of_theirs)};
		const auto texts = policies.transform(std::mem_fn(&NumberedPolicy::yaml));
		const ThreeWay<std::string_view> documents{texts.base, texts.mine, texts.theirs};
		const Merged merged = merge_documents(documents).value();
		const std::string result = write_yaml(merged.document);
		INFO("seed ", seed, "\nbase: ", texts.base, "mine: ", texts.mine, "theirs: ", texts.theirs,
		     "merged: ", result);
		REQUIRE(has_value(texts.mine,
				  merge_documents({texts.base, texts.mine, texts.base}).value().document));
		const auto taken = merged_by_a_cluster(documents);
		if (!merged.conflicts.empty()) {
			conflict_count++;
			REQUIRE(!taken);
			continue;
		}
		check_edits_are_kept(policies, merged.document);
		const MergeCheck check = check_merge(documents, result, load_version, {}).value();
		REQUIRE(check.is_complete);
		reopened_count += check_reopenings(documents, result, check);
		REQUIRE(taken.has_value() == check.reopened.empty());
		if (!taken)
			continue;
		taken_count++;
		commented_count += !taken->yaml.empty();
		REQUIRE(probe_verdicts(taken->document) == probe_verdicts(result));
		REQUIRE((taken->yaml.empty() || has_value(taken->yaml, merged.document)));
	}
	MESSAGE(conflict_count, " conflicts; ", reopened_count, " reopened a probe; ", taken_count,
		" taken, ", commented_count, " with their text");
	CHECK(conflict_count < merge_count / 3);
	CHECK(reopened_count > merge_count / 200);
	CHECK(taken_count > merge_count / 2);
	CHECK(commented_count > taken_count / 2);
}
