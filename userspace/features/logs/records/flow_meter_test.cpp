// Tests that the deltas of a flow add up to its totals.
#include "features/logs/records/flow_meter.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::logs;

namespace {

FlowReading reading_of(std::uint64_t packets, std::int64_t start_ms = 1000)
{
	return {{.inside = {ipv4(1), 10},
		 .remote = {ipv4(2), 20},
		 .external = {ipv4(3), 30},
		 .protocol = 17,
		 .out = {packets, 114 * packets},
		 .start_ms = start_ms,
		 .last_packet_ms = start_ms + static_cast<std::int64_t>(packets)}};
}

struct Metering {
	std::vector<FlowDelta> deltas;
	std::function<void(const FlowDelta &)> keep = [this](const FlowDelta &delta) {
		deltas.push_back(delta);
	};
	FlowMeter meter{keep};
};

} // namespace

TEST_CASE_FIXTURE(Metering,
		  "a long flow is reported in parts without Ethernet headers, also across a restart")
{
	meter.on_open(reading_of(5));
	meter.on_open(reading_of(5));
	FlowMeter next(keep);
	next.restore(meter.save() + "torn");
	next.on_end(reading_of(8), EndReason::idle_timeout);
	REQUIRE(deltas.size() == 2);
	CHECK(deltas[0].octets == 500);
	CHECK(deltas[0].reason == EndReason::active_timeout);
	CHECK(deltas[1].octets == 300);
	CHECK(deltas[1].start_ms == deltas[0].end_ms);
}

TEST_CASE_FIXTURE(Metering, "a flow that ends during a scan is reported once")
{
	meter.begin_scan();
	meter.on_end(reading_of(8), EndReason::forced);
	meter.on_open(reading_of(5));
	CHECK(deltas.size() == 1);
}

TEST_CASE_FIXTURE(Metering, "a flow whose end was lost does not reduce the next one with its ports")
{
	meter.on_open(reading_of(5));
	meter.on_start(reading_of(0, 60'000));
	meter.on_open(reading_of(8, 60'000));
	CHECK(deltas.back().packets == 8);
	meter.on_open(reading_of(2, 90'000));
	CHECK(deltas.back().packets == 2);
	for (const bool is_complete : {false, true}) {
		for (int scan = 0; scan < 4; scan++)
			meter.end_scan(is_complete);
		CHECK((meter.save() == FlowMeter(keep).save()) == is_complete);
	}
}

TEST_CASE_FIXTURE(Metering, "the remote host initiates an inbound flow, towards the external address")
{
	FlowReading flow = reading_of(1);
	flow.in = {1, 60};
	flow.is_inbound = true;
	meter.on_end(flow, EndReason::forced);
	CHECK_FALSE(deltas.at(0).is_from_initiator);
	CHECK(deltas.at(1).is_from_initiator);
	CHECK(deltas[1].headers.destination == flow.external);
	CHECK(deltas[1].headers.post_destination == flow.inside);
}

TEST_CASE_FIXTURE(Metering, "a file in format 1 is read")
{
	using namespace std::string_view_literals;
	meter.restore("neuwerk ipfix flows 1\n"
		      "\0\0\0\0\0\0\0\0\0\0\xff\xff\0\0\0\x01"   // inside
		      "\0\0\0\0\0\0\0\0\0\0\xff\xff\0\0\0\x02"   // remote
		      "\x0a\0\x14\0\x1e\0\x11\0"                 // three ports and the protocol
		      "\x05\0\0\0\0\0\0\0\x3a\x02\0\0\0\0\0\0"   // packets and bytes out
		      "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"         // packets and bytes in
		      "\xed\x03\0\0\0\0\0\0\0\0\0\0\0\0\0\0"sv); // time and scans
	meter.on_end(reading_of(8), EndReason::idle_timeout);
	REQUIRE(deltas.size() == 1);
	CHECK(deltas[0].packets == 3);
	CHECK(deltas[0].octets == 300);
	CHECK(deltas[0].start_ms == 1005);
}
