// Tests what the members of Kubernetes sources may send when they are stale.
#include "abi/verdict.h"
#include "base/address.h"
#include "controller/sets/named/test_tables.h"
#include "policy/policy.h"
#include "policy/sets/lists/test_lists.h"

#include <doctest/doctest.h>
#include <random>

namespace neuwerk::sets {

namespace {

constexpr std::string_view document = R"(
default_policy: deny
source_groups:
  - id: web
    mode: enforce
    priority: 5
    sources: {cidrs: [10.0.1.0/24], kubernetes: [{integration: east, pod_selector: {namespace: shop, match_labels: {app: web}}}]}
    rules:
      - {id: own, action: allow, match: {proto: tcp, dst_ports: [1]}}
      - {id: watched, action: deny, mode: audit, match: {proto: tcp, dst_ports: [4]}}
      - {id: mail, action: deny, match: {proto: tcp, dst_ports: [2]}}
  - id: db
    mode: enforce
    priority: 5
    sources: {kubernetes: [{integration: east, pod_selector: {namespace: shop, match_labels: {app: db}}}]}
    default_action: allow
  - id: all
    mode: enforce
    priority: 5
    sources: {cidrs: [10.0.0.0/16]}
    rules: [{id: common, action: allow, match: {proto: tcp, dst_ports: [2, 3]}}]
)";
constexpr const char *web = "10.0.0.5", *db = "10.0.0.6", *fixed = "10.0.1.1";

struct Pods : TestTables {
	[[nodiscard]] policy::CompiledPolicy compile(SelectorSets &with) const
	{
		return policy::compile(written, {}, {},
				       {.tables = file.tables(), .members = with.bind(written).value()})
			.value();
	}
	bool swap(SelectorSets &with, policy::CompiledPolicy next)
	{
		if (!with.prepare_swap(next.resolved()))
			return false;
		with.activate(compiled.emplace(std::move(next)).resolved());
		return true;
	}
	void follow()
	{
		if (!compiled || selectors.sync().value())
			REQUIRE(swap(selectors, compile(selectors)));
		REQUIRE_FALSE(selectors.sync().value());
	}
	// Gives the address `web` one of `state_count` states.
	void put_state(std::size_t state)
	{
		static constexpr std::array labels{",app=web,", ",app=db,", ",app=web,tier=edge,",
						   ",app=other,"};
		const SharedList list = list_of({text(web, "\tw\t", labels.at(state / 2))});
		selectors.put({{"shop/east", state % 2 ? nullptr : list},
			       {"stale:shop/east", state % 2 ? list : nullptr}});
	}
	static constexpr std::size_t state_count = 8;
	[[nodiscard]] std::string open_ports(const char *source) const
	{
		std::string open;
		for (const std::uint16_t port : {1, 2, 3, 4})
			if (policy::walk(compiled.value(),
					 {parse_address(source).value(), ipv4(0xc0000201), 6, 40000, port})
				    .verdict == NW_VERDICT_forwarded_in_xdp)
				open += std::to_string(port);
		return open;
	}

	model::Policy written = policy::accept(document, policy::Syntax::yaml, {}).value().policy;
	std::optional<policy::CompiledPolicy> compiled;
	Lists current{{"shop/east", list_of({"10.0.0.5\tw\t,app=web,", "10.0.0.6\td\t,app=db,"})}};
};

} // namespace

TEST_CASE_FIXTURE(Pods, "a stale member keeps the denies of its group, and loses its allows")
{
	selectors.put(current);
	follow();
	const std::string of_member = open_ports(web);
	REQUIRE(of_member.starts_with("13"));
	CHECK(open_ports(db) == "1234");
	selectors.put(made_stale(current));
	follow();
	CHECK(open_ports(web) == "3");
	CHECK(open_ports(db) == "23");
	CHECK(open_ports(fixed) == of_member);
	CHECK(selectors.workload_of(parse_address(web).value()).empty());
	selectors.put({{"shop/east", current.at("shop/east")}, {"stale:shop/east", nullptr}});
	follow();
	CHECK(open_ports(web) == of_member);
}

TEST_CASE_FIXTURE(Pods, "a start with stale members opens nothing under the pinned policy or the next one")
{
	selectors.put(current);
	follow();
	SelectorSets restarted(writer("kubernetes:"));
	restarted.put({{"stale:shop/east", current.at("shop/east")}});
	REQUIRE(restarted.bind(written));
	CHECK(open_ports(web).starts_with("13"));
	REQUIRE(swap(restarted, compile(restarted)));
	CHECK(open_ports(web) == "3");
}

TEST_CASE_FIXTURE(Pods, "a stale member keeps its denies between the swap and its return to its group")
{
	selectors.put(made_stale(current));
	follow();
	selectors.put({{"shop/east", current.at("shop/east")}, {"stale:shop/east", nullptr}});
	REQUIRE(selectors.sync().value());
	REQUIRE(swap(selectors, compile(selectors)));
	CHECK(open_ports(web) == "3");
}

TEST_CASE_FIXTURE(Pods,
		  "a compilation for an expiry keeps the aliases that had no member when it was prepared")
{
	for (const unsigned state : {1, 0}) {
		put_state(state);
		follow();
	}
	const std::vector<policy::Members> members = selectors.active_members();
	put_state(1);
	REQUIRE_FALSE(selectors.sync().value());
	compiled = policy::compile(written, {}, {}, {.tables = file.tables(), .members = members}).value();
	CHECK(open_ports(web) == "3");
}

TEST_CASE_FIXTURE(Pods, "a policy is not swapped in if a member lost its alias during the compilation")
{
	for (const unsigned state : {0, 1, 0}) {
		put_state(state);
		follow();
	}
	policy::CompiledPolicy next = compile(selectors);
	put_state(1);
	REQUIRE_FALSE(selectors.sync().value());
	CHECK_FALSE(swap(selectors, std::move(next)));
	CHECK(swap(selectors, compile(selectors)));
	CHECK(open_ports(web) == "3");
}

TEST_CASE_FIXTURE(Pods,
		  "in any order of changes, compilations and swaps, an address has a state that it was given")
{
	model::SourceGroup edge = written.source_groups[0];
	edge.id = "edge";
	edge.priority = 1;
	edge.sources.kubernetes.at(0).match_labels = {{"tier", "edge"}};
	edge.rules = {edge.rules.at(2)};
	edge.rules[0].match.destination_ports = {{3, 3}};
	written.source_groups.push_back(edge);
	std::vector<std::string> expected;
	for (std::size_t state = 0; state < state_count; state++) {
		put_state(state);
		follow();
		expected.push_back(open_ports(web));
	}
	REQUIRE(std::set(expected.begin(), expected.end()).size() >= 6);

	std::mt19937 random(1); // NOLINT(bugprone-random-generator-seed): the test must be repeatable
	std::vector<std::string> possible{expected.back()}; // since the tables last had all changes
	std::optional<policy::CompiledPolicy> next;
	bool is_prepared = false;
	for (int step = 0; step < 4000; step++) {
		if (const std::size_t state = random() % (3 * state_count); state < state_count) {
			put_state(state);
			possible.push_back(expected[state]);
		} else if (state < 2 * state_count) {
			if (!selectors.sync().value())
				possible = {possible.back()};
		} else if (!next) {
			next = compile(selectors);
		} else if (std::exchange(is_prepared, false)) {
			selectors.activate(compiled.emplace(*std::exchange(next, {})).resolved());
		} else if (is_prepared = selectors.prepare_swap(next->resolved()); !is_prepared) {
			next.reset();
		}
		CAPTURE(step);
		REQUIRE(std::ranges::contains(possible, open_ports(web)));
	}
}

TEST_CASE_FIXTURE(Pods, "an allow of some requests denies all requests of a stale member to its host")
{
	written = policy::accept(R"(
default_policy: allow
source_groups:
  - id: web
    mode: enforce
    sources: {kubernetes: [{integration: east, pod_selector: {namespace: shop, match_labels: {app: web}}}]}
    rules:
      - {id: read, action: allow, match: {proto: tcp, tls: {mode: intercept, http: {request: {host: {exact: [a.example]}, methods: [GET]}}}}}
)",
				 policy::Syntax::yaml, {})
			  .value()
			  .policy;
	selectors.put(made_stale(current));
	follow();
	const model::SourceGroup &copy = compiled.value().effective(written).source_groups.at(1);
	CHECK(copy.id == "web:stale");
	CHECK(copy.rules.at(0).action == model::Action::deny);
	CHECK(copy.rules.at(0).match.tls->http ==
	      model::Http{model::HttpRequest{.host = model::HttpHost{.exact = {"a.example"}}}});
}

TEST_CASE_FIXTURE(Pods, "a stale pod does not take the address of a terminating one")
{
	selectors.put({{"shop/east", list_of({"10.0.0.5\tw\t,app=web,\tt"})},
		       {"stale:other/west", list_of({"10.0.0.5\tx\t,"})}});
	CHECK(selectors.workload_of(parse_address(web).value()) == "shop/w");
}

TEST_CASE_FIXTURE(Pods, "an address has the name of the pod that had it at that time")
{
	const auto at = [](int time_s) { return Instant(std::chrono::seconds(time_s)); };
	selectors.put({{"shop/east", list_of({"10.0.0.9\tfirst\t,"})}}, at(10));
	selectors.put({{"shop/east", list_of({"10.0.0.9\tsecond\t,"})}}, at(20));
	selectors.put({{"shop/east", nullptr}}, at(30));
	const Address address = parse_address("10.0.0.9").value();
	CHECK(selectors.workload_of(address, at(19)) == "shop/first");
	CHECK(selectors.workload_of(address, at(20)) == "shop/second");
	CHECK(selectors.workload_of(address).empty());
}

} // namespace neuwerk::sets
