// Tests the text of records, and measures their cost.
#include "features/logs/records/traffic_log.h"

#include "abi/verdict.h"
#include "base/files.h"
#include "base/temporary_directory.h"
#include "features/logs/outputs/test_collector.h"
#include "features/logs/records/json_line.h"
#include "policy/model/abi_address.h"
#include "telemetry/events/traffic_events.h"
#include "telemetry/traffic/traffic_decoder.h"

#include <ctime>

using namespace neuwerk;
using namespace neuwerk::logs;

namespace {

struct Logging {
	explicit Logging(const OutputSettings &settings)
	{
		router.add(settings, clock);
		router.outputs[0].start();
		decoder.start(true);
	}
	void on_batch(const v1::EventBatch &batch)
	{
		events.publish([&] { return telemetry::BacklogBatch{batch}; });
	}
	void flush()
	{
		REQUIRE(eventually([&] { return router.outputs[0].status().queued == 0; }));
	}
	SystemClock clock;
	Router router{"fw1"};
	TrafficLog traffic{router, [](const dataplane::TrafficEvent &) { return telemetry::Hostname(); }};
	telemetry::EventFeed events;
	telemetry::TrafficDecoder decoder{events,
					  [](dataplane::TrafficEvent &event) { event.rule_name = "web"; }};
	telemetry::Subscription flows = events.subscribe<telemetry::FlowChange>(
		"test", std::bind_front(&TrafficLog::on_flow, &traffic));
	telemetry::Subscription denials = events.subscribe<telemetry::DenialRecord>(
		"test", std::bind_front(&TrafficLog::on_denial, &traffic));
};

v1::EventBatch batch_of(std::uint8_t kind, std::uint8_t protocol, int count = 1)
{
	v1::EventBatch batch;
	const nw_event event{.source = model::to_abi(ipv4(0x0a000002)),
			     .destination = model::to_abi(ipv4(0xc633640a)),
			     .kind = kind,
			     .protocol = protocol};
	while (count-- > 0)
		dataplane::append(batch, {event, 10, 1000, 20, 20'000}, {},
				  {htonl(0xc0000201), NW_FLOW_INBOUND, 1500});
	return batch;
}

} // namespace

TEST_CASE("a client's text cannot forge a member or a line")
{
	JsonLine line("denied", Severity::info, 1050, "fw1");
	line.add("a", "\",\"b\":\\\n\x1b\xff");
	line.add("empty", "");
	line.add("long", std::string(255, 'x') + "üx");
	CHECK(line.finish().body == R"({"time":"1970-01-01T00:00:01.050Z","node":"fw1","kind":"denied",)"
				    R"("a":"\",\"b\":\\\n\u001b\ufffd","long":")" +
					    std::string(255, 'x') + R"(\ufffd"})");
}

TEST_CASE("an output gets only its topics, and a tunnel's record has a protocol name and no ports")
{
	const TemporaryDirectory directory;
	Logging logging({.type = OutputType::file, .topics = topic::flows, .path = directory / "log"});
	logging.on_batch(batch_of(NW_EVENT_flow_started, IPPROTO_ESP));
	logging.on_batch(batch_of(NW_EVENT_flow_ended, IPPROTO_ESP));
	logging.traffic.on_denial({telemetry::DenialRecord::Kind::connection, {}});
	logging.flush();
	const std::string lines = SystemFiles().read(directory / "log").value();
	CHECK(lines.substr(lines.find("\"kind")) ==
	      R"("kind":"flow_ended","direction":"inbound","protocol":"esp","source_address":"10.0.0.2",)"
	      R"("destination_address":"198.51.100.10","external_address":"192.0.2.1","rule_name":"web",)"
	      R"("generation":0,"reason":"none","duration_ms":1500,"packets_out":10,"bytes_out":1000,)"
	      R"("packets_in":20,"bytes_in":20000})"
	      "\n");
}

TEST_CASE("a record names the pod that had the address when its connection began")
{
	const TemporaryDirectory directory;
	Logging logging({.type = OutputType::file, .topics = topic::denials, .path = directory / "log"});
	logging.traffic.workload_of = [](const Address &, Instant time) {
		return time < Instant(std::chrono::seconds(2)) ? "ci/first" : "ci/second";
	};
	logging.traffic.on_denial(
		{telemetry::DenialRecord::Kind::sample, {.kind = NW_EVENT_denied, .time_ns = 1}});
	logging.flush();
	CHECK(SystemFiles().read(directory / "log").value().contains(R"("workload":"ci/first")"));
}

TEST_CASE("a throttled source is logged without a count")
{
	const TemporaryDirectory directory;
	Logging logging({.type = OutputType::file, .path = directory / "log"});
	v1::EventBatch batch;
	dataplane::append(batch, {{.source = model::to_abi(ipv4(0x0a000002)),
				   .kind = NW_EVENT_throttled,
				   .verdict = NW_VERDICT_dropped_poller_busy}});
	logging.on_batch(batch);
	logging.flush();
	const std::string line = SystemFiles().read(directory / "log").value();
	CHECK(line.contains(
		R"("throttled","verdict":"dropped_poller_busy","source_address":"10.0.0.2","rule)"));
}

TEST_CASE("records per CPU-second" * doctest::skip())
{
	const TemporaryDirectory directory;
	const TestCollector collector(SOCK_DGRAM);
	const v1::EventBatch batch = batch_of(NW_EVENT_flow_ended, IPPROTO_TCP, 10'000);
	for (const OutputType type : {OutputType::file, OutputType::syslog, OutputType::ipfix}) {
		Logging logging({.type = type,
				 .topics = topic::flows,
				 .path = directory / "log",
				 .address = collector.settings.address});
		const std::clock_t start = std::clock();
		for (int round = 0; round < 20; round++) {
			logging.on_batch(batch);
			logging.flush();
		}
		const OutputStatus status = logging.router.outputs[0].status();
		const auto rate =
			status.sent * CLOCKS_PER_SEC / static_cast<std::uint64_t>(std::clock() - start);
		CHECK(status.lost == 0);
		MESSAGE(std::string(type_names.at(static_cast<std::size_t>(type))), ": ", rate);
	}
}
