// Tests that no source or group can take all flow entries or ports.
#include "dataplane/sim/test_site.h"

namespace neuwerk::dataplane::test {

namespace {

constexpr std::uint32_t neighbour = client + 1, of_other_group = client + 256;
constexpr int table_flows = 1310; // 64 % of 4,096 entries

// Returns how many of the flows begin.
int open_flows(Site &site, std::uint32_t source, int count, bool are_answered = false, int first_port = 2000)
{
	int opened = 0;
	for (int i = 0; i < count; i++) {
		const Delivery delivery =
			site.send({source, server, static_cast<std::uint16_t>(first_port + i), 123});
		opened += delivery.is_forwarded;
		if (delivery.is_forwarded && are_answered)
			REQUIRE(site.send(reply_to(delivery.frame)).is_forwarded);
	}
	return opened;
}

struct SharedSite : Site {
	explicit SharedSite(nw_nat_config nat = {}) : Site((nat.limits.has_fair_shares = 1, nat))
	{
		apply(site_policy());
	}
};

} // namespace

TEST_CASE(
	"a lone client fills the flow table up to a reserve, which others can use also after a poller crash")
{
	SharedSite site;
	const int taken = open_flows(site, client, 2000, true);
	CHECK(taken == table_flows - table_flows / 16);
	site.sim.restart_poller();
	site.sim.advance(2 * second_ns);
	CHECK(site.send({client, server, 9000}).verdict == NW_VERDICT_dropped_table_full);
	CHECK(open_flows(site, neighbour, 30) == 30);
	CHECK(open_flows(site, of_other_group, 30) == 30);
	CHECK(site.sim.active_flows() == taken + 60);
}

TEST_CASE("forged sources in one group leave flow entries to another group")
{
	SharedSite site;
	for (std::uint32_t host = 1; host < 250; host++)
		open_flows(site, 0x0a000000 + host, 10, true);
	CHECK(open_flows(site, of_other_group, 30) == 30);
}

TEST_CASE("a scanner loses unanswered flows to a client that needs more than the reserve")
{
	for (const nw_nat_config &nat :
	     {nw_nat_config{},
	      {.first_port = 20000, .last_port = 20999},
	      {.first_port = 20000, .last_port = 20999, .is_endpoint_independent = 1}}) {
		SharedSite site(nat);
		CHECK(open_flows(site, client, 2000) < table_flows);
		for (int second = 0; second < 25; second++) {
			site.sim.advance(second_ns);
			CHECK(open_flows(site, neighbour, 6, false, 3000 + 6 * second) == 6);
			open_flows(site, client, 50, false, 5000 + 50 * second);
		}
		int evicted = 0, throttled = 0;
		for (const nw_event &event : site.sim.take_events()) {
			evicted += event.reason == NW_END_evicted;
			throttled += event.kind == NW_EVENT_throttled;
			if (event.reason == NW_END_evicted || event.kind == NW_EVENT_throttled)
				CHECK(NW_HOST32(event.source.word_be[3]) == client);
		}
		CHECK(evicted > 100);
		CHECK(throttled == 25);
	}
}

TEST_CASE("closed connections are evicted for a client near its limit, and open ones stay")
{
	for (const auto &limits : {nw_admission_limits{.flows_per_group = 10},
				   {.flows_per_source = 10},
				   {.ports_per_source = 10}}) {
		Site site({.limits = limits});
		site.apply(site_policy());
		const auto exchange = [&](std::uint16_t port, std::uint8_t flags) {
			const Delivery sent = site.send({.source_port = port,
							 .destination_port = 123,
							 .protocol = NW_PROTOCOL_TCP,
							 .tcp_flags = flags});
			return sent.is_forwarded &&
			       site.send(reply_to(sent.frame, flags | NW_SEEN_ACK)).is_forwarded;
		};
		REQUIRE((exchange(2000, NW_SEEN_SYN) && exchange(2000, NW_SEEN_ACK)));
		for (std::uint16_t port = 2001; port < 2040; port++) {
			REQUIRE((exchange(port, NW_SEEN_SYN) && exchange(port, NW_SEEN_FIN | NW_SEEN_ACK)));
			site.sim.advance(second_ns);
		}
		CHECK(exchange(2000, NW_SEEN_ACK));
	}
}

TEST_CASE("each explicit limit refuses the flows beyond it")
{
	struct Row {
		nw_admission_limits limits;
		int of_neighbour, of_other_group, later;
	};
	for (const Row &row : {Row{{.flows = 10}, 0, 0, 0},
			       {{.translated_flows = 10}, 0, 0, 0},
			       {{.flows_per_group = 10}, 0, 10, 0},
			       {{.flows_per_source = 10}, 10, 10, 0},
			       {{.ports_per_source = 10}, 10, 10, 0},
			       {{.new_flows_per_source_s = 10}, 10, 10, 10},
			       {{.new_flows_per_group_s = 10}, 0, 10, 10}}) {
		Site site({.limits = row.limits});
		site.apply(site_policy());
		CHECK(open_flows(site, client, 20) == 10);
		CHECK(site.send({client, server, 9000, 123}).verdict == NW_VERDICT_dropped_over_limit);
		CHECK(open_flows(site, neighbour, 20) == row.of_neighbour);
		CHECK(open_flows(site, of_other_group, 20) == row.of_other_group);
		site.sim.advance(2 * second_ns);
		CHECK(open_flows(site, client, 20, false, 3000) == row.later);
		site.sim.advance(80 * second_ns);
		CHECK(open_flows(site, client, 20) == 10);
	}
}

} // namespace neuwerk::dataplane::test
