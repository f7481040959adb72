// Tests when a batch of grants ends, and for which members it waits.
#include "features/dns/proxy/grant_delivery.h"

#include <doctest/doctest.h>

namespace neuwerk::names::test {

namespace {

using namespace std::chrono_literals;
using Ids = std::vector<GrantDelivery::MemberId>;
using State = GrantDelivery::State;

struct Sender {
	struct Sent {
		Ids to;
		GrantDelivery::Serial serial;
		std::string grants;
	};

	Sender()
	{
		delivery.set_members({{1, 1}, {2, 1}}, now);
	}
	void wait(Duration duration)
	{
		const Instant end = now + duration;
		while (delivery.deadline() <= end)
			delivery.tick(now = std::max(now, delivery.deadline()));
		now = end;
	}
	void confirm(GrantDelivery::MemberId member)
	{
		for (auto each = sent.rbegin(); each != sent.rend(); ++each)
			if (std::ranges::count(each->to, member) != 0)
				return delivery.on_confirmed(member, each->serial, now);
	}
	// Member 1 confirms at once, and member 2 after `delay`. Returns how long the batch took.
	Duration deliver(Duration delay)
	{
		const Instant begin = now;
		const Ticket ticket = delivery.add("grant", now);
		const GrantDelivery::Serial serial = sent.back().serial;
		confirm(1);
		wait(delay);
		delivery.on_confirmed(2, serial, now);
		REQUIRE(ended.contains(ticket));
		return ended.at(ticket).first - begin;
	}

	Instant now = Instant() + 1h;
	std::vector<Sent> sent;
	std::map<Ticket, std::pair<Instant, bool>> ended;
	GrantDelivery delivery{
		{250ms,
		 [this](const Ids &to, GrantDelivery::Serial serial, const std::string &grants) {
			 sent.push_back({to, serial, grants});
		 },
		 [this](Ticket ticket, bool is_confirmed) {
			 ended[ticket] = {now, is_confirmed};
		 }}};
};

} // namespace

TEST_CASE("a batch ends with the last confirmation, and the grants behind it form one batch")
{
	Sender node;
	const Ticket first = node.delivery.add("a", node.now), second = node.delivery.add("b", node.now);
	CHECK(node.delivery.add("c", node.now) == second);
	node.confirm(1);
	node.delivery.on_confirmed(2, node.sent.back().serial + 1, node.now);
	CHECK(node.ended.empty());
	node.confirm(2);
	CHECK(node.ended.at(first).second);
	CHECK(!node.ended.contains(second));
	REQUIRE(node.sent.size() == 2);
	CHECK(node.sent.back().grants == "bc");
}

TEST_CASE("a dead member delays one batch, and is awaited again when it answers a probe")
{
	Sender node;
	CHECK(node.deliver(1s) == 200ms);
	CHECK(!node.ended.begin()->second.second);
	CHECK(node.delivery.members(State::slow) == Ids{2});
	CHECK(node.deliver(1s) == 0s);
	CHECK(!node.ended.rbegin()->second.second);
	node.sent.clear();
	node.wait(60s);
	CHECK(node.sent.size() <= 31);
	node.wait(node.delivery.deadline() - node.now);
	CHECK(node.sent.back().grants.empty());
	node.confirm(2);
	CHECK(node.deliver(5ms) == 5ms);
	CHECK(node.ended.rbegin()->second.second);
}

TEST_CASE("a member on a busy machine stays awaited while some of its confirmations are quick")
{
	Sender node;
	for (int batch = 1; batch <= 200; batch++) {
		const Duration delay = batch % 20 == 0 ? 1ms : 60ms;
		CHECK(node.deliver(delay) == delay);
	}
}

TEST_CASE("a member that always confirms late delays the batches of two seconds")
{
	Sender node;
	for (int batch = 0; batch < 100; batch++)
		CHECK(node.deliver(60ms) == (batch < 34 ? 60ms : 0ms));
	node.wait(node.delivery.deadline() - node.now + 60ms);
	node.confirm(2);
	CHECK(node.delivery.members(State::slow) == Ids{2});
}

TEST_CASE("a member that answers probes and misses batches delays ever fewer batches")
{
	Sender node;
	Duration delayed{};
	for (const Instant end = node.now + 10min; node.now < end;) {
		delayed += node.deliver(250ms);
		node.wait(node.delivery.deadline() - node.now);
		node.confirm(2);
	}
	CHECK(delayed <= 5s);
}

TEST_CASE("no batch waits for a member that declines or leaves, and a restarted member is awaited")
{
	Sender node;
	const Ticket ticket = node.delivery.add("a", node.now);
	node.delivery.set_forwarding(1, false, node.now);
	node.delivery.set_members({{1, 1}}, node.now);
	CHECK(node.ended.at(ticket).second);
	CHECK(node.delivery.add("b", node.now) == 0);
	node.delivery.set_members({{1, 2}}, node.now);
	CHECK(node.delivery.add("c", node.now) > ticket);
	CHECK(node.sent.back().grants == "c");
}

TEST_CASE("the next batch has a limit")
{
	Sender node;
	const std::string half(GrantDelivery::batch_limit_bytes / 2, 'g');
	for (int count = 0; count < 3; count++)
		CHECK(node.delivery.add(half, node.now) != 0);
	CHECK(node.delivery.add("g", node.now) == 0);
}

} // namespace neuwerk::names::test
