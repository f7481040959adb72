// Chooses the fields of the records for denials and flows.
#include "features/logs/records/traffic_log.h"

#include "base/unix_time.h"
#include "features/logs/records/json_line.h"
#include "neuwerk/v1/dataplane.pb.h"

namespace neuwerk::logs {

namespace {

void add_connection(JsonLine &line, const v1::Event &event, const telemetry::Hostname &name)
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
	line.add("hostname", name.text);
	line.add("hostname_source", telemetry::source_text(name.text, name.source));
	line.add("group_name", event.group_name());
	line.add("rule_name", event.rule_name());
	line.add("generation", event.generation());
	line.add("reason", event.reason());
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

TrafficLog::TrafficLog(Router &router, NameFor name_for)
    : meter([&router](const FlowDelta &delta) { router.publish(topic::ipfix_flows, ipfix_flow(delta)); }),
      router_(router), name_for_(std::move(name_for))
{
}

telemetry::Hostname TrafficLog::name_of(const dataplane::TrafficEvent &event) const
{
	return event.server_name.empty()
		       ? name_for_(event)
		       : telemetry::Hostname{event.server_name, telemetry::NameSource::observed};
}

void TrafficLog::on_denial(const telemetry::DenialRecord &denial)
{
	using Kind = telemetry::DenialRecord::Kind;
	const Kind kind = denial.kind;
	v1::Event event = to_message(denial.event);
	const telemetry::Hostname name =
		kind == Kind::connection ? telemetry::Hostname() : name_of(denial.event);
	const std::string last_source =
		kind == Kind::aggregate ? std::exchange(*event.mutable_source_address(), {}) : "";
	// A source that exceeds a rate has no destination.
	if (kind == Kind::throttled && denial.event.packet.destination.is_unspecified()) {
		event.clear_destination_address();
		event.clear_protocol();
	}
	JsonLine line(kind == Kind::unattributed ? "unattributed" : event.kind(),
		      event.kind() == "audited" ? Severity::notice : Severity::warning,
		      denial.event.time_ms != 0 ? denial.event.time_ms : unix_ms(), router_.node);
	if (kind != Kind::unattributed) {
		line.add("verdict", event.verdict());
		add_connection(line, event, name);
	}
	if (kind != Kind::unattributed && kind != Kind::aggregate)
		line.add("workload",
			 workload_of(denial.event.packet.source, telemetry::start_of(denial.event)));
	if (kind != Kind::throttled && event.protocol().starts_with("icmp")) {
		line.add("icmp_type", event.icmp_type());
		line.add("icmp_code", event.icmp_code());
	}
	if (kind == Kind::aggregate) {
		line.add_flag("aggregated");
		line.add("last_source_address", last_source);
	}
	line.add("server_name", event.server_name());
	line.add("method", event.method());
	line.add("path", event.path());
	line.add("detail", event.detail());
	if (kind != Kind::throttled && kind != Kind::connection)
		line.add("packets", denial.count);
	router_.publish(topic::denials, line.finish());
}

void TrafficLog::log_flow_end(dataplane::TrafficEvent ended)
{
	const telemetry::Hostname name = name_of(ended);
	if (name.is_own() && ended.direction == "outbound")
		set_rule(ended, name.text);
	const std::string workload = workload_of(ended.packet.source, telemetry::start_of(ended));
	const std::int64_t time_ms = std::exchange(ended.time_ms, 0); // The message need not format it too.
	const v1::Event event = to_message(ended);
	JsonLine line(event.kind(), Severity::info, time_ms, router_.node);
	line.add("direction", event.direction());
	add_connection(line, event, name);
	line.add("workload", workload);
	line.add("duration_ms", event.duration_ms());
	line.add("packets_out", event.packets_out());
	line.add("bytes_out", event.bytes_out());
	line.add("packets_in", event.packets_in());
	line.add("bytes_in", event.bytes_in());
	router_.publish(topic::flows, line.finish());
}

FlowReading TrafficLog::with_ports(const telemetry::FlowRecord &flow) const
{
	return {flow, ifindex_of(flow.remote, flow.inside, flow.protocol, true),
		ifindex_of(flow.inside, flow.remote, flow.protocol, flow.is_internal)};
}

void TrafficLog::on_flow(const telemetry::FlowChange &change)
{
	const FlowReading flow{change.flow};
	if (change.is_end && router_.wants(topic::flows))
		log_flow_end(change.named());
	else if (router_.wants(topic::flows))
		(void)name_for_(change.named()); // The flow keeps this name until its end.
	if (flow.is_translated && router_.wants(topic::nat))
		router_.publish(topic::nat,
				ipfix_nat(flow.is_inbound ? flow.inbound_headers() : flow.outbound_headers(),
					  change.is_end ? NatEvent::session_delete : NatEvent::session_create,
					  flow.time_ms));
	if (!router_.wants(topic::ipfix_flows))
		return;
	if (change.is_end)
		meter.on_end(with_ports(flow), ipfix_reason(change.end_reason));
	else
		meter.on_start(flow);
}

void TrafficLog::on_open_flow(const telemetry::FlowRecord &flow, std::chrono::milliseconds active_timeout)
{
	if (flow.time_ms - flow.start_ms >= active_timeout.count())
		meter.on_open(with_ports(flow));
}

} // namespace neuwerk::logs
