// Tests the lookups ahead of time with the real proxy, a scripted upstream and a manual clock.
#include "features/dns/proxy/prefetcher.h"

#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

constexpr const char *git = "git.example.test";

std::string cloud_group(const std::string &rules, const char *id = "apps",
			const char *network = "10.0.0.0/24")
{
	return text("{id: ", id, ", mode: enforce, any_resolver: true, sources: {cidrs: [", network,
		    "]}, rules: [", rules, "]},");
}

std::string ssh_rule(const std::string &name)
{
	return hosts_rule("allow", name, "dst_ports: [22]");
}

struct PrefetchWorld : World {
	PrefetchWorld() : World({.randomizes_case = false})
	{
		on_refreshed = [this](const Question &question, const Answer *answer) {
			prefetcher->on_answer(question, answer);
		};
	}

	void activate(const model::Policy &policy)
	{
		const NameRules rules(policy);
		enforce(rules);
		prefetcher->set_list(rules, prefetch_list_of(policy, rules, {.forwards_ipv6 = true}));
	}
	void activate(const std::string &groups)
	{
		activate(policy_of(groups));
	}
	void activate_names(std::size_t count)
	{
		model::Policy policy = policy_of(cloud_group(ssh_rule(git)));
		for (std::size_t number = 1; number < count; number++)
			policy.source_groups[0].rules[0].match.hosts.push_back(
				text('n', number, ".example.test"));
		activate(policy);
	}
	// Returns the number of lookups.
	std::size_t run(Duration duration)
	{
		std::size_t count = 0;
		for (const Instant end = time + duration; time < end; wait(Prefetcher::period))
			for (const Question &question : prefetcher->take_due()) {
				count++;
				sent.clear();
				proxy->refresh(question);
				if (!is_silent && !sent.empty())
					answer(Sent(sent.back()), records(question), rcode);
			}
		return count;
	}
	[[nodiscard]] bool is_open(Address address, std::uint16_t group = 0) const
	{
		return is_granted(address, group, 1);
	}

	std::optional<Prefetcher> prefetcher{std::in_place, *this, grants, settings, 600};
	Address address = web;
	std::uint32_t ttl_s = 60;
	unsigned rcode = 0;
	bool is_silent = false;
	std::function<std::vector<std::string>(const Question &)> records = [this](const Question &question) {
		return question.is_ipv4 && rcode == 0
			       ? std::vector{address_record(question.name, address, ttl_s)}
			       : std::vector<std::string>();
	};
};

} // namespace

TEST_CASE_FIXTURE(PrefetchWorld, "a name is asked again after its TTL, and its earlier address stays open")
{
	activate(cloud_group(ssh_rule(git)));
	CHECK(prefetcher->status().awaited_count == 1);
	CHECK(run(60s) == 1);
	CHECK(prefetcher->status().awaited_count == 0);
	address = other_web;
	CHECK(run(2s) == 1);
	CHECK((is_open(web) && is_open(other_web)));
}

TEST_CASE_FIXTURE(PrefetchWorld, "the interval has a floor and a ceiling")
{
	ttl_s = 0;
	activate(cloud_group(ssh_rule(git)));
	CHECK(run(60s) == 12);
	ttl_s = 86'400;
	CHECK(run(900s) == 3);
}

TEST_CASE_FIXTURE(PrefetchWorld, "a failing upstream removes no grant, and is asked at growing intervals")
{
	activate(cloud_group(ssh_rule(git)));
	run(60s);
	SUBCASE("SERVFAIL")
	{
		rcode = static_cast<unsigned>(Rcode::servfail);
	}
	SUBCASE("silence")
	{
		is_silent = true;
	}
	CHECK(run(120s) <= 8);
	grants.sweep({});
	CHECK(is_open(web));
	CHECK(prefetcher->status().first_unresolved.starts_with(git));
	rcode = 0;
	is_silent = false;
	CHECK(run(35s) == 1);
	CHECK(prefetcher->status().unresolved_count == 0);
}

TEST_CASE_FIXTURE(PrefetchWorld,
		  "a name that is created later is found, and a protected address stays closed")
{
	rcode = static_cast<unsigned>(Rcode::nxdomain);
	activate(cloud_group(ssh_rule(git)));
	CHECK(run(29s) == 1);
	CHECK(has(prefetcher->status().first_unresolved, "does not exist"));
	rcode = 0;
	address = app;
	run(2s);
	CHECK(!is_open(app));
	CHECK(has(prefetcher->status().first_unresolved, "protected network"));
	address = web;
	run(62s);
	CHECK(is_open(web));
}

TEST_CASE_FIXTURE(PrefetchWorld, "an alias opens its target's address unless a rule denies the target")
{
	records = [](const Question &question) {
		return std::vector{record(question.name, cname, wire_name("edge.cdn.test"), 10),
				   address_record("edge.cdn.test", web)};
	};
	activate(cloud_group(ssh_rule(git) + hosts_rule("deny", "*.cdn.test")));
	run(1s);
	CHECK(grants.list(web).empty());
	activate(cloud_group(ssh_rule(git)));
	run(30s);
	CHECK(is_open(web));
	CHECK(run(22s) == 2); // The alias has the shorter TTL.
}

TEST_CASE_FIXTURE(PrefetchWorld, "a policy change asks only for new names and new groups")
{
	activate(cloud_group(ssh_rule(git)));
	run(1s);
	activate(cloud_group(ssh_rule(git) + ssh_rule("db.example.test")));
	CHECK(prefetcher->status().awaited_count == 0);
	CHECK(run(1s) == 1);
	activate(cloud_group(ssh_rule(git)) + cloud_group(ssh_rule(git), "build", "10.0.1.0/24"));
	CHECK(run(1s) == 1);
	CHECK(is_open(web, 1));
	activate(group(ssh_rule(git)));
	CHECK(run(400s) == 0);
}

TEST_CASE_FIXTURE(PrefetchWorld, "an answer opens nothing for a group that has just lost any_resolver")
{
	is_silent = true;
	activate(cloud_group(ssh_rule(git)));
	run(100ms);
	enforce(group(ssh_rule(git)));
	answer(Sent(sent.back()), {address_record(git, web)});
	CHECK(!is_open(web));
}

TEST_CASE_FIXTURE(PrefetchWorld, "a restart does not wait for a name with a restored grant")
{
	activate(cloud_group(ssh_rule(git)));
	run(1s);
	prefetcher.emplace(*this, grants, settings, 600);
	activate(cloud_group(ssh_rule(git) + ssh_rule("db.example.test")));
	CHECK(prefetcher->status().awaited_count == 1);
	CHECK(prefetcher->take_due().front().name == "db.example.test");
}

TEST_CASE_FIXTURE(PrefetchWorld, "10,000 names with a TTL of 1 s keep the rate, and are resolved in 17 s")
{
	ttl_s = 1;
	activate_names(10'000);
	for (int second = 0; second < 17; second++) {
		CHECK(prefetcher->status().awaited_count != 0);
		CHECK(run(1s) <= (second == 0 ? 660 : 601));
	}
	CHECK(prefetcher->status().awaited_count == 0);
	CHECK(grants.list().size() == 10'000);
	CHECK(run(2s) >= 1199);
}

TEST_CASE_FIXTURE(PrefetchWorld,
		  "a silent upstream gets few lookups, and delays the start for a bounded time")
{
	is_silent = true;
	activate_names(10'000);
	CHECK(run(1s) == Prefetcher::open_limit_count);
	run(Prefetcher::start_timeout);
	CHECK(prefetcher->status().awaited_count == 0);
}

} // namespace neuwerk::names::test
