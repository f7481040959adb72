// Chooses the fields of the records for denials and flows.
#include "features/logs/records/traffic_log.h"

#include "base/address.h"
#include "base/unix_time.h"
#include "features/logs/records/json_line.h"
#include "policy/model/abi_address.h"

#include <arpa/inet.h>

namespace neuwerk::logs {

namespace {

void add_connection(JsonLine &line, const v1::Event &event)
{
	const bool has_ports = event.protocol() == "tcp" || event.protocol() == "udp";
	line.add("protocol", event.protocol());
	line.add("source_address", event.source_address());
	if (has_ports && !event.source_address().empty())
		line.add("source_port", event.source_port());
	line.add("destination_address", event.destination_address());
	if (has_ports)
		line.add("destination_port", event.destination_port());
	line.add("external_address", event.external_address());
	if (has_ports && !event.external_address().empty())
		line.add("external_port", event.external_port());
	line.add("hostname", event.hostname());
	line.add("group_name", event.group_name());
	line.add("rule_name", event.rule_name());
	line.add("generation", event.generation());
	line.add("reason", event.reason());
}

JsonLine denial_line(const Router &router, const v1::Event &event, std::int64_t time_ms)
{
	JsonLine line(event.kind(), event.kind() == "audited" ? Severity::notice : Severity::warning, time_ms,
		      router.node);
	line.add("verdict", event.verdict());
	add_connection(line, event);
	if (event.protocol().starts_with("icmp")) {
		line.add("icmp_type", event.icmp_type());
		line.add("icmp_code", event.icmp_code());
	}
	return line;
}

EndReason ipfix_reason(std::uint8_t reason)
{
	switch (reason) {
	case NW_END_idle_timeout:
		return EndReason::idle_timeout;
	case NW_END_tcp_fin:
	case NW_END_tcp_rst:
		return EndReason::end_detected;
	case NW_END_evicted:
		return EndReason::lack_of_resources;
	default:
		return EndReason::forced;
	}
}

} // namespace

void log_tls_denial(Router &router, const dataplane::TrafficEvent &event)
{
	JsonLine line =
		denial_line(router, to_message(event), event.time_ms != 0 ? event.time_ms : unix_ms());
	line.add("server_name", event.server_name);
	line.add("method", event.method);
	line.add("path", event.path);
	line.add("detail", event.detail);
	router.publish(topic::denials, line.finish());
}

TrafficLog::TrafficLog(Router &router, std::function<void(dataplane::TrafficEvent &)> add_names)
    : meter([&router](const FlowDelta &delta) { router.publish(topic::ipfix_flows, ipfix_flow(delta)); }),
      router_(router), add_names_(std::move(add_names))
{
}

v1::Event TrafficLog::named_message(dataplane::TrafficEvent event) const
{
	add_names_(event);
	return to_message(event);
}

void TrafficLog::on_batch(const v1::EventBatch &batch)
{
	const dataplane::EventClock clock;
	int index = -1;
	dataplane::for_each_record(batch, [&](const dataplane::EventRecord &record,
					      const model::FlowDetails &details) {
		index++;
		switch (record.event.kind) {
		case NW_EVENT_flow_ended:
			if (router_.wants(topic::flows))
				log_flow_end(dataplane::event_of(record, details),
					     index < batch.flow_names_size() ? batch.flow_names(index) : "",
					     clock.unix_ms_of(record.event));
			[[fallthrough]];
		case NW_EVENT_flow_started:
			export_flow(record, details, clock.unix_ms_of(record.event));
			break;
		case NW_EVENT_throttled:
			log_throttled(dataplane::event_of(record, details), clock.unix_ms_of(record.event));
			break;
		case NW_EVENT_tls_denied:
		case NW_EVENT_name_mismatch:
			break; // They reach log_tls_denial() together with those of the proxy.
		default:
			if (router_.wants(topic::denials) && record.event.time_ns >= samples_since_ns)
				denials.add_sample(record.event);
		}
	});
}

void TrafficLog::end_denial_round(std::uint64_t overflow_packets)
{
	const dataplane::EventClock clock;
	const telemetry::DenialMerger::Merged merged = denials.end_round(overflow_packets);
	const auto publish = [this](JsonLine line, std::uint64_t packets) {
		line.add("packets", packets);
		router_.publish(topic::denials, line.finish());
	};
	for (const auto &[denial, packets] : merged.aggregates) {
		v1::Event event = named_message(dataplane::event_of(denial));
		const std::string last_source = std::exchange(*event.mutable_source_address(), {});
		JsonLine line = denial_line(router_, event, unix_ms());
		line.add_flag("aggregated");
		line.add("last_source_address", last_source);
		publish(std::move(line), packets);
	}
	if (merged.overflow_packets > 0)
		publish(JsonLine("unattributed", Severity::warning, unix_ms(), router_.node),
			merged.overflow_packets);
	for (const nw_event &sample : merged.samples) {
		const v1::Event event = named_message(dataplane::event_of({sample}, {}));
		publish(denial_line(router_, event, clock.unix_ms_of(sample)), 1);
	}
}

// The map of denials does not count these packets. A source that exceeds a rate has no destination.
void TrafficLog::log_throttled(const dataplane::TrafficEvent &throttled, std::int64_t time_ms)
{
	v1::Event event = named_message(throttled);
	if (throttled.packet.destination.is_unspecified()) {
		event.clear_destination_address();
		event.clear_protocol();
	}
	JsonLine line(event.kind(), Severity::warning, time_ms, router_.node);
	line.add("verdict", event.verdict());
	add_connection(line, event);
	router_.publish(topic::denials, line.finish());
}

void TrafficLog::log_flow_end(dataplane::TrafficEvent ended, std::string server_name, std::int64_t time_ms)
{
	ended.server_name = std::move(server_name);
	const v1::Event event = named_message(std::move(ended));
	JsonLine line(event.kind(), Severity::info, time_ms, router_.node);
	line.add("direction", event.direction());
	add_connection(line, event);
	line.add("duration_ms", event.duration_ms());
	line.add("packets_out", event.packets_out());
	line.add("bytes_out", event.bytes_out());
	line.add("packets_in", event.packets_in());
	line.add("bytes_in", event.bytes_in());
	router_.publish(topic::flows, line.finish());
}

FlowReading TrafficLog::with_ports(FlowReading flow, bool is_internal) const
{
	flow.inside_ifindex = ifindex_of(flow.remote, flow.inside, flow.protocol, true);
	flow.remote_ifindex = ifindex_of(flow.inside, flow.remote, flow.protocol, is_internal);
	return flow;
}

void TrafficLog::export_flow(const dataplane::EventRecord &record, const model::FlowDetails &details,
			     std::int64_t time_ms)
{
	const nw_event &event = record.event;
	const Endpoint inside{model::from_abi(event.source), ntohs(event.source_port_be)};
	const bool is_translated = details.external_be != 0 && inside.address.is_ipv4();
	const FlowReading flow{
		.inside = inside,
		.remote = {model::from_abi(event.destination), ntohs(event.destination_port_be)},
		.external = {is_translated ? ipv4(ntohl(details.external_be)) : inside.address,
			     ntohs(event.external_port_be)},
		.protocol = event.protocol,
		.is_inbound = (details.role & NW_FLOW_INBOUND) != 0,
		.out = {record.packets_out, record.bytes_out},
		.in = {record.packets_in, record.bytes_in},
		.start_ms = time_ms - details.age_ms,
		.last_packet_ms = time_ms - details.idle_ms};
	const bool is_end = event.kind == NW_EVENT_flow_ended;
	if (is_translated && router_.wants(topic::nat))
		router_.publish(topic::nat,
				ipfix_nat(flow.is_inbound ? flow.inbound_headers() : flow.outbound_headers(),
					  is_end ? NatEvent::session_delete : NatEvent::session_create,
					  time_ms));
	if (!router_.wants(topic::ipfix_flows))
		return;
	if (is_end)
		meter.on_end(with_ports(flow, (details.role & NW_FLOW_INTERNAL) != 0),
			     ipfix_reason(event.reason));
	else
		meter.on_start(flow);
}

void TrafficLog::on_open_flow(const v1::Flow &flow, std::chrono::milliseconds active_timeout)
{
	const auto age_ms = static_cast<std::int64_t>(flow.age_ms());
	if (age_ms < active_timeout.count())
		return;
	const auto endpoint = [](const std::string &address, std::uint32_t port) {
		return Endpoint{parse_address(address).value_or(Address()), static_cast<std::uint16_t>(port)};
	};
	const std::string &external =
		flow.external_address().empty() ? flow.inside_address() : flow.external_address();
	const std::int64_t now_ms = unix_ms();
	meter.on_open(with_ports({.inside = endpoint(flow.inside_address(), flow.inside_port()),
				  .remote = endpoint(flow.remote_address(), flow.remote_port()),
				  .external = endpoint(external, flow.external_port()),
				  .protocol = parse_protocol(flow.protocol()).value_or(0),
				  .is_inbound = flow.direction() == "inbound",
				  .out = {flow.packets_out(), flow.bytes_out()},
				  .in = {flow.packets_in(), flow.bytes_in()},
				  .start_ms = now_ms - age_ms,
				  .last_packet_ms = now_ms - std::int64_t{flow.idle_seconds()} * 1000},
				 flow.direction() == "internal"));
}

} // namespace neuwerk::logs
