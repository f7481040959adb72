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

TEST_CASE("a member that confirms within the timeout stays awaited")
{
	Sender node;
	for (int batch = 0; batch < 200; batch++)
		CHECK(node.deliver(190ms) == 190ms);
}

TEST_CASE("a slow member gets every batch, and each of many pauses ends with its first answer")
{
	Sender node;
	for (int pause = 0; pause < 20; pause++) {
		CHECK(node.deliver(300ms) == 200ms);
		CHECK(node.delivery.add("later", node.now) != 0);
		CHECK(node.sent.back().to == Ids{2, 1});
		node.confirm(1);
		node.wait(node.delivery.deadline() - node.now);
		node.confirm(2);
		CHECK(node.deliver(1ms) == 1ms);
	}
}

TEST_CASE("the only other member gets the batches while it is slow")
{
	Sender node;
	node.delivery.set_members({{2, 1}}, node.now);
	CHECK(node.deliver(1s) == 200ms);
	CHECK_FALSE(node.ended.at(node.delivery.add("later", node.now)).second);
	CHECK(node.sent.back().grants == "later");
}

TEST_CASE("grants that are collected at the start reach the members that become known")
{
	Sender node;
	node.delivery.set_members({}, node.now);
	node.delivery.set_collecting(true, node.now);
	const Ticket ticket = node.delivery.add("a", node.now);
	node.delivery.set_members({{1, 1}}, node.now);
	CHECK(node.sent.empty());
	node.delivery.set_collecting(false, node.now);
	CHECK(node.ended.empty());
	node.confirm(1);
	CHECK(node.ended.at(ticket).second);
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

TEST_CASE("a member's time excludes the delays of this node")
{
	Sender node;
	const Ticket ticket = node.delivery.add("a", node.now);
	node.wait(150ms);
	node.delivery.on_sent(node.sent.back().serial, node.now);
	node.wait(150ms);
	node.now += 2s;
	node.delivery.postpone(2s, node.now);
	node.wait(49ms);
	CHECK(node.ended.empty());
	node.wait(1ms);
	CHECK(node.ended.contains(ticket));
}

TEST_CASE("a pause before a batch was sent does not add to a member's time")
{
	Sender node;
	const Ticket ticket = node.delivery.add("a", node.now);
	node.delivery.postpone(2s, node.now);
	node.wait(199ms);
	CHECK(node.ended.empty());
	node.wait(1ms);
	CHECK(node.ended.contains(ticket));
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
