// Tests how long a lookup for a parent proxy waits for upstreams that do not answer.
#include "features/dns/proxy/optional_lookups.h"

#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

constexpr Duration short_wait = OptionalLookups::short_timeout, full_wait = 2s;

struct ParentWorld : World {
	// Returns how long the lookup took. With an address, the upstream answers after `delay`.
	Duration look_up(const std::string &name, std::optional<Address> address = {}, Duration delay = {},
			 bool is_address_optional = true)
	{
		const Instant begin = time;
		Duration took = Duration::max();
		proxy->resolve(app, {name, true},
			       [&](Probe probe) {
				       took = time - begin;
				       result = std::move(probe);
			       },
			       {80, is_address_optional});
		wait(delay);
		if (address)
			answer(Sent(sent.back()), {address_record(name, *address, 1)});
		wait(full_wait);
		return took;
	}

	Probe result{};
};

} // namespace

// langgenius/dify#17811
TEST_CASE_FIXTURE(ParentWorld, "a name waits for a silent upstream once, and new names soon do not")
{
	CHECK(look_up("a.example") == full_wait);
	for (int i = 0; i < 4; i++)
		CHECK(look_up("a.example") == short_wait);
	CHECK((result.is_allowed() && result.addresses.empty()));
	CHECK(look_up("b.example") == full_wait);
	CHECK(look_up("c.example") == full_wait);
	CHECK(look_up("d.example") == short_wait);
	CHECK(look_up("d.example", {}, {}, false) == full_wait);
	CHECK(look_up("denied.test") == 0s);
	CHECK_FALSE(result.is_allowed());
	wait(OptionalLookups::memory);
	CHECK(look_up("a.example") == full_wait);
	CHECK(look_up("e.example") == full_wait);
}

TEST_CASE_FIXTURE(ParentWorld, "a protected address still denies its name beside silent names")
{
	look_up("a.example");
	look_up("intranet.example", app, 400ms);
	CHECK(result.reason == Reason::protected_address);
	for (const char *name : {"b.example", "c.example", "d.example"})
		look_up(name);
	look_up("wiki.example", app, 10ms);
	CHECK(result.reason == Reason::protected_address);
}

TEST_CASE_FIXTURE(ParentWorld, "a late answer makes every name wait again")
{
	look_up("a.example");
	look_up("b.example");
	CHECK(look_up("a.example", web, 400ms) == short_wait);
	CHECK(look_up("b.example", web, 400ms) == 400ms);
	CHECK(result.addresses == std::vector{web});
}

TEST_CASE_FIXTURE(ParentWorld, "a short lookup gets the stale answer that a full one would get")
{
	look_up("a.example", web);
	CHECK(look_up("a.example") == full_wait);
	CHECK(look_up("a.example") == short_wait);
	CHECK(result.addresses == std::vector{web});
}

TEST_CASE_FIXTURE(ParentWorld, "a lookup waits in full if a rule denies by address")
{
	enforce(group("{id: bad, action: deny, match: {dst_ips: [192.0.2.1]}}," +
		      hosts_rule("allow", ".example")));
	look_up("a.example");
	CHECK(look_up("a.example") == full_wait);
}

} // namespace neuwerk::names::test
