// Tests which records the decoder publishes, and that it does no work without a subscriber.
#include "telemetry/traffic/traffic_decoder.h"

#include "policy/model/abi_address.h"

#include <arpa/inet.h>
#include <doctest/doctest.h>

namespace neuwerk::telemetry {

namespace {

using Kind = DenialRecord::Kind;
constexpr std::uint64_t after_start_ns = std::uint64_t{1} << 62;

struct Decoding {
	void send()
	{
		events.publish([&] { return BacklogBatch{batch}; });
	}
	EventFeed events;
	int naming_count = 0;
	TrafficDecoder decoder{events, [this](dataplane::TrafficEvent &event) {
				       event.rule_name = "web";
				       naming_count++;
			       }};
	v1::EventBatch batch;
};

} // namespace

TEST_CASE_FIXTURE(Decoding, "a backlog is read only for a subscriber, and only with data ports")
{
	decoder.start(true);
	CHECK_FALSE(events.has_subscriber<BacklogBatch>());
	const Subscription flows = events.subscribe<FlowChange>("test", [](const FlowChange &) {});
	decoder.start(false);
	CHECK_FALSE(events.has_subscriber<BacklogBatch>());
	decoder.start(true);
	CHECK(events.has_subscriber<BacklogBatch>());
	CHECK_FALSE(events.has_subscriber<LiveTraffic>());
}

TEST_CASE_FIXTURE(Decoding, "a flow has its endpoints, times and totals, and gets its names only on request")
{
	std::vector<FlowRecord> flows;
	dataplane::TrafficEvent named;
	std::uint64_t lost_count = 0;
	const Subscription changes = events.subscribe<FlowChange>("test", [&](const FlowChange &change) {
		flows.push_back(change.flow);
		if (change.is_end)
			named = change.named();
	});
	const Subscription ends = events.subscribe<BatchEnded>(
		"test", [&](const BatchEnded &end) { lost_count += end.lost_count; });
	decoder.start(true);
	dataplane::append(batch, {{.kind = NW_EVENT_throttled}});
	dataplane::append(batch, {{.source = model::to_abi(ipv4(1)), .kind = NW_EVENT_flow_started}});
	dataplane::append(batch,
			  {{.source = model::to_abi(ipv4(1)),
			    .kind = NW_EVENT_flow_ended,
			    .external_port_be = htons(30)},
			   1,
			   100,
			   2,
			   200},
			  {}, {htonl(3), NW_FLOW_INBOUND, 5000, 1000});
	for (const char *name : {"", "first.example", "second.example"})
		batch.add_flow_names(name);
	batch.set_lost(7);
	send();
	REQUIRE(flows.size() == 2);
	CHECK((!flows[0].is_translated && flows[0].external.address == ipv4(1)));
	CHECK((flows[1].is_translated && flows[1].is_inbound && flows[1].external == Endpoint{ipv4(3), 30}));
	CHECK((flows[1].out.frame_bytes == 100 && flows[1].in.packets == 2));
	CHECK(flows[1].time_ms - flows[1].start_ms == 5000);
	CHECK(flows[1].time_ms - flows[1].last_packet_ms == 1000);
	CHECK((named.server_name == "second.example" && named.rule_name == "web"));
	CHECK(naming_count == 1);
	CHECK(lost_count == 7);
}

TEST_CASE_FIXTURE(Decoding, "each denied packet is in one record, and a sample from before the start in none")
{
	using Seen = std::vector<std::pair<Kind, std::uint64_t>>;
	Seen seen;
	const Subscription denials = events.subscribe<DenialRecord>(
		"test", [&](const DenialRecord &denial) { seen.emplace_back(denial.kind, denial.count); });
	decoder.start(true);
	dataplane::append(batch, {{.time_ns = 1, .kind = NW_EVENT_denied}});
	dataplane::append(batch, {{.time_ns = after_start_ns, .kind = NW_EVENT_denied}});
	dataplane::append(batch, {{.time_ns = after_start_ns, .kind = NW_EVENT_tls_denied}});
	dataplane::append(batch, {{.kind = NW_EVENT_throttled}});
	send();
	const dataplane::TrafficEvent refused{.kind = NW_EVENT_tls_denied},
		started{.kind = NW_EVENT_flow_started};
	events.publish([&] { return LiveTraffic{refused}; });
	events.publish([&] { return LiveTraffic{started}; });
	decoder.add_denied({.key = {.kind = NW_EVENT_denied}}, 10);
	decoder.end_denial_round(4);
	decoder.end_denial_round(0);
	CHECK(seen == Seen{{Kind::throttled, 1},
			   {Kind::connection, 1},
			   {Kind::sample, 1},
			   {Kind::aggregate, 9},
			   {Kind::unattributed, 4}});
}

} // namespace neuwerk::telemetry
