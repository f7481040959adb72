// Tests which answers of the proxy wait for the zone, and when they leave.
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

struct Gateway : Zone {
	[[nodiscard]] Instant starts_at() const override
	{
		return {};
	}
	[[nodiscard]] bool has_gateways() const override
	{
		return has_others;
	}
	[[nodiscard]] Ticket deliver(std::span<const Grant> grants) override
	{
		deliveries.emplace_back(grants.begin(), grants.end());
		return deliveries.size();
	}
	void set_listener(OnDelivered) override {}

	// Returns whether the reply has left.
	bool ask(const std::string &name, const std::vector<std::string> &answers)
	{
		const std::size_t reply_count = world.replies.size();
		world.sent.clear();
		world.ask(query(name));
		if (!world.sent.empty())
			world.answer(World::Sent(world.sent.back()), answers);
		return world.replies.size() > reply_count;
	}
	bool ask(const std::string &name, Address address)
	{
		return ask(name, {address_record(name, address, 3600)});
	}
	void confirm()
	{
		world.proxy->on_delivered(deliveries.size(), true);
	}

	bool has_others = true;
	std::vector<std::vector<Grant>> deliveries;
	World world{{.client_queries_per_second = 0}, 1, true, this};
};

} // namespace

TEST_CASE("an answer with a new grant waits, and so does a second query for it, but no other answer")
{
	Gateway node;
	CHECK(!node.ask("old.example", other_web));
	node.confirm();
	CHECK(!node.ask("new.example", web));
	CHECK(node.world.is_granted(web));
	CHECK(!node.ask("new.example", web));
	CHECK(!node.world.proxy->is_idle());
	CHECK(node.ask("old.example", other_web));
	CHECK(node.ask("denied.net", web));
	node.world.wait(2ms);
	node.confirm();
	CHECK(node.world.replies.size() == 5);
	node.world.wait(5s);
	CHECK(node.ask("new.example", web));
	CHECK(node.deliveries.size() == 2);
	const WaitCounts counts = node.world.proxy->counts().zone_waits;
	CHECK(counts.waited == 3);
	CHECK(counts.unconfirmed == 0);
	CHECK(counts.time_sum_s == doctest::Approx(0.004));
}

TEST_CASE("an answer leaves at its timeout, or at once if too many wait, and is counted")
{
	Gateway node;
	for (std::size_t count = 0; count < HeldAnswers::limit_count; count++)
		REQUIRE(!node.ask("a.example", web));
	CHECK(node.ask("a.example", web));
	node.world.wait(999ms);
	CHECK(node.world.replies.size() == 1);
	node.world.wait(1ms);
	CHECK(node.world.replies.size() == HeldAnswers::limit_count + 1);
	CHECK(node.world.proxy->counts().zone_waits.unconfirmed == HeldAnswers::limit_count + 1);
}

TEST_CASE("an answer waits again after one pause of the process, but not after a second")
{
	Gateway node;
	REQUIRE(!node.ask("a.example", web));
	for (const std::size_t reply_count : {0U, 1U}) {
		node.world.time += 2s;
		node.world.proxy->tick();
		CHECK(node.world.replies.size() == reply_count);
	}
}

TEST_CASE("no answer waits without other gateways, or for an address that no rule depends on")
{
	Gateway node;
	node.has_others = false;
	CHECK(node.ask("a.example", web));
	node.has_others = true;
	node.world.enforce(group("{id: all, action: allow, match: {}}", "apps", "10.0.0.0/24", "audit"));
	CHECK(node.ask("b.example", other_web));
	CHECK(node.deliveries.empty());
}

TEST_CASE("an answer delivers a grant that a lookup or another member has created, and one that it extends")
{
	Gateway node;
	bool is_resolved = false;
	node.world.proxy->resolve(app, {"a.example", true}, [&](const Probe &) { is_resolved = true; });
	node.world.answer(World::Sent(node.world.sent.back()), {address_record("a.example", web, 3600)});
	CHECK(is_resolved);
	CHECK(node.deliveries.empty());
	CHECK(!node.ask("a.example", web));

	Grant shared = node.deliveries.back().front();
	shared.name = "b.example";
	shared.address = other_web;
	node.world.grants.adopt({shared}, 0s);
	CHECK(!node.ask("b.example", other_web));
	node.confirm();
	node.world.wait(3601s);
	CHECK(!node.ask("b.example", other_web));
}

TEST_CASE("a delivery has the aliases of a name before its addresses")
{
	Gateway node;
	CHECK(!node.ask("a.example",
			{record("a.example", cname, wire_name("cdn.net")), address_record("cdn.net", web)}));
	REQUIRE(node.deliveries.back().size() == 2);
	CHECK(node.deliveries.back().front().target == "cdn.net");
	CHECK(node.deliveries.back().back().address == web);
}

} // namespace neuwerk::names::test
