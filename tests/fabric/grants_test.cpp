// Simulates the grant traffic of a zone: the confirmed deliveries, and the copies in the replicated map.
// NW_SOAK uses 100 gateways.
#include "world.h"

#include "base/text.h"
#include "features/dns/proxy/grant_delivery.h"

#include <doctest/doctest.h>

#include <algorithm>

using namespace neuwerk;
using namespace neuwerk::fabric;
using names::GrantDelivery;

namespace {

constexpr std::size_t grant_bytes = 60, signature_bytes = 96;
constexpr Duration step = 100us, answer_timeout = 250ms;

// A message is 'g' or 'c' (confirmation), the serial, a space and the grants.
struct Gateway {
	Gateway(Machine &its_machine, std::vector<Duration> &waits)
	    : machine(its_machine),
	      delivery({answer_timeout,
			[this](const auto &members, GrantDelivery::Serial serial, const std::string &grants) {
				for (const NodeId member : members)
					(void)machine->send_direct(member, text('g', serial, ' ', grants));
			},
			[this, &waits](names::Ticket ticket, bool) {
				for (auto [each, end] = held.equal_range(ticket); each != end; ++each)
					waits.push_back(machine.now() - each->second);
				held.erase(ticket);
			}})
	{
		machine.direct_handler = [this](NodeId from, std::string_view message) {
			inbox.emplace_back(from, message);
		};
		GrantDelivery::Generations members;
		for (const Member &member : machine->members())
			if (member.node != machine.status().node)
				members[member.node] = member.generation;
		delivery.set_members(members, machine.now());
	}

	void look_up()
	{
		held.emplace(delivery.add(std::string(grant_bytes, 'g'), machine.now()), machine.now());
		unshared_count++;
	}
	void share()
	{
		std::string batch;
		while (unshared_count != 0 && batch.size() < signature_bytes + unshared_count * grant_bytes)
			batch += machine.random_bytes(32);
		if (std::exchange(unshared_count, 0) != 0)
			REQUIRE(machine->put("cache", machine.random_bytes(16), batch, 480s));
	}
	void work()
	{
		for (const auto &[from, message] : std::exchange(inbox, {})) {
			const GrantDelivery::Serial serial = std::stoull(message.substr(1));
			message_count++;
			if (message.front() == 'g')
				(void)machine->send_direct(from, text('c', serial));
			else
				delivery.on_confirmed(from, serial, machine.now());
		}
		if (!held.empty())
			delivery.tick(machine.now());
	}

	Machine &machine;
	std::vector<std::pair<NodeId, std::string>> inbox;
	std::multimap<names::Ticket, Instant> held;
	std::size_t unshared_count = 0, message_count = 0;
	GrantDelivery delivery;
};

// Spreads the lookups at random over the running gateways.
void run_lookups(World &world, std::deque<Gateway> &gateways, std::size_t per_second, Duration time)
{
	constexpr std::size_t steps_per_second = 1s / step;
	for (std::size_t count = 0; count < static_cast<std::size_t>(time / step); count++) {
		Gateway &asked = gateways[world.random() % gateways.size()];
		if (world.random() % steps_per_second < per_second && asked.machine.fabric)
			asked.look_up();
		world.run(step);
		for (Gateway &gateway : gateways) {
			if (!gateway.machine.fabric)
				continue;
			gateway.work();
			if (count % steps_per_second ==
			    gateway.machine.index * steps_per_second / gateways.size())
				gateway.share();
		}
	}
}

} // namespace

TEST_CASE("each gateway of a zone gets about two messages for each fresh lookup, and a death delays few "
	  "answers")
{
	const std::size_t count = is_soak() ? 100 : 8, per_second = is_soak() ? 1000 : 200;
	constexpr Duration time = 3s;
	World world(count);
	REQUIRE(world.form());
	world.run(10s);
	std::vector<Duration> waits;
	std::deque<Gateway> gateways;
	for (Machine &machine : world.machines)
		gateways.emplace_back(machine, waits);
	world.sent_bytes = 0;
	run_lookups(world, gateways, per_second, time);
	std::ranges::sort(waits);
	const std::size_t messages = gateways.front().message_count / (time / 1s);
	MESSAGE(count, " gateways, ", per_second, " fresh lookups a second: each receives ", messages,
		" messages and sends ", world.sent_bytes / count / (time / 1s) / 1000,
		" kB a second; median wait ", waits.at(waits.size() / 2) / 1us, " µs, longest ",
		waits.back() / 1us, " µs");
	CHECK(messages <= per_second * 5 / 2);
	CHECK(waits.back() <= 4ms);

	world[count - 1].kill();
	waits.clear();
	run_lookups(world, gateways, per_second, 1s);
	CHECK(std::ranges::max(waits) <= answer_timeout);
	waits.clear();
	run_lookups(world, gateways, per_second, 1s);
	CHECK(std::ranges::max(waits) <= 4ms);
}
