// Builds the JSON flow reports of the wiretap.
#include "telemetry/findings/wiretap.h"

#include "base/address.h"
#include "base/text.h"
#include "telemetry/events/traffic_events.h"

#include <boost/json.hpp>

namespace neuwerk::observe {

namespace {

std::string flow_id(const model::Packet &packet)
{
	return text(format_address(packet.source), ':', packet.source_port, '-',
		    format_address(packet.destination), ':', packet.destination_port, '-', packet.protocol);
}

dataplane::TrafficEvent event_of(const v1::Flow &flow)
{
	dataplane::TrafficEvent event = telemetry::listed_flow(
		{.source = parse_address(flow.inside_address()).value_or(Address()),
		 .destination = parse_address(flow.remote_address()).value_or(Address()),
		 .protocol = parse_protocol(flow.protocol()).value_or(0),
		 .source_port = static_cast<std::uint16_t>(flow.inside_port()),
		 .destination_port = static_cast<std::uint16_t>(
			 flow.protocol().starts_with("icmp") ? 0 : flow.remote_port())},
		flow.age_ms());
	event.packets_out = flow.packets_out();
	event.packets_in = flow.packets_in();
	event.server_name = flow.server_name();
	return event;
}

// An empty reason means that the flow goes on.
FlowReport report_of(const dataplane::TrafficEvent &flow, std::int64_t last_seen_s,
		     const std::string &node_id, const Wiretap::NameOf &name_of)
{
	const model::Packet &packet = flow.packet;
	const std::string name = flow.server_name.empty() && name_of ? name_of(flow).text : flow.server_name;
	boost::json::object payload{
		{"flow_id", flow_id(packet)},
		{"src_ip", format_address(packet.source)},
		{"dst_ip", format_address(packet.destination)},
		{"src_port", packet.source_port},
		{"dst_port", packet.destination_port},
		{"proto", packet.protocol},
		{"packets_in", flow.packets_in},
		{"packets_out", flow.packets_out},
		{"last_seen", last_seen_s},
		{"hostname", name.empty() ? boost::json::value() : boost::json::value(name)},
		{"node_id", node_id}};
	if (!flow.reason.empty())
		payload["reason"] = flow.reason;
	return {.ended = !flow.reason.empty(),
		.json = boost::json::serialize(payload),
		.packet = packet,
		.hostname = name};
}

} // namespace

std::shared_ptr<Observer::WiretapFeed> Wiretap::tap()
{
	const std::scoped_lock lock(mutex_);
	if (!is_tapped())
		known_.clear();
	return feeds_.subscribe();
}

bool Wiretap::is_tapped() const
{
	return feeds_.is_read();
}

void Wiretap::flow_started(const dataplane::TrafficEvent &event, std::int64_t now_ms)
{
	if (!is_tapped())
		return;
	dataplane::TrafficEvent facts = event;
	facts.packets_out = 1; // the one that began it
	const std::scoped_lock lock(mutex_);
	const std::string id = flow_id(facts.packet);
	if (known_.size() < Observer::tapped_limit_count)
		known_.insert_or_assign(id, Known{.packets = 1, .reported_ms = now_ms});
	feeds_.publish(report_of(facts, now_ms / 1000, node_id_, name_of_));
}

void Wiretap::flow_ended(const dataplane::TrafficEvent &event, std::int64_t now_ms)
{
	if (!is_tapped())
		return;
	dataplane::TrafficEvent facts = event;
	if (facts.reason.empty())
		facts.reason = "none";
	const std::scoped_lock lock(mutex_);
	known_.erase(flow_id(facts.packet));
	feeds_.publish(report_of(facts, now_ms / 1000, node_id_, name_of_));
}

void Wiretap::flow_stands(const v1::Flow &flow, std::int64_t now_ms)
{
	const dataplane::TrafficEvent facts = event_of(flow);
	const std::uint64_t packets = facts.packets_out + facts.packets_in;
	const std::scoped_lock lock(mutex_);
	const std::string id = flow_id(facts.packet);
	const auto known = known_.find(id);
	if (known == known_.end()) {
		if (known_.size() == Observer::tapped_limit_count)
			return; // without memory of it, there would be a report every time
		known_.emplace(id, Known{.packets = packets, .reported_ms = now_ms});
	} else if (known->second.packets == packets ||
		   now_ms - known->second.reported_ms < Observer::report_interval_ms) {
		return;
	} else {
		known->second = {.packets = packets, .reported_ms = now_ms};
	}
	feeds_.publish(report_of(facts, now_ms / 1000 - flow.idle_seconds(), node_id_, name_of_));
}

} // namespace neuwerk::observe
