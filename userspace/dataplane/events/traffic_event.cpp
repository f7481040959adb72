// Converts between a typed event and its protobuf message.
#include "dataplane/events/traffic_event.h"

#include "base/address.h"
#include "base/timestamps.h"
#include "neuwerk/v1/dataplane.pb.h"
#include "path/packet.h"
#include "policy/model/verdicts.h"

#include <ctime>

namespace neuwerk::dataplane {

namespace {

constexpr const char *event_names[] = {
#define NW_EVENT_NAME(name, why) #name,
	NW_EVENTS(NW_EVENT_NAME)
#undef NW_EVENT_NAME
};

// Returns RFC 3339 with three digits for the milliseconds.
std::string padded_time(std::int64_t time_ms)
{
	const std::time_t time_s = time_ms / 1000;
	std::tm parts{};
	gmtime_r(&time_s, &parts);
	char buffer[64];
	const std::size_t length = std::strftime(buffer, sizeof buffer, "%Y-%m-%dT%H:%M:%S", &parts);
	std::snprintf(buffer + length, sizeof buffer - length, ".%03dZ", static_cast<int>(time_ms % 1000));
	return buffer;
}

// format_protocol() keeps the numbers of these two, because stored policies have them.
std::string protocol_name(std::uint8_t protocol)
{
	if (nw_is_tunnel(protocol))
		return protocol == NW_PROTOCOL_ESP ? "esp" : "gre";
	return format_protocol(protocol);
}

} // namespace

bool TrafficEvent::is_icmp() const
{
	return nw_is_icmp(packet.protocol);
}

v1::Event to_message(const TrafficEvent &event)
{
	v1::Event message;
	message.set_kind(event.kind < NW_EVENT_COUNT ? event_names[event.kind] : "unknown");
	message.set_verdict(std::string(model::verdict_name(event.verdict)));
	message.set_protocol(protocol_name(event.packet.protocol));
	message.set_source_address(format_address(event.packet.source));
	message.set_destination_address(format_address(event.packet.destination));
	if (event.external_address)
		message.set_external_address(format_address(*event.external_address));
	if (event.time_ms != 0)
		message.set_time(event.has_short_time ? format_time(event.time_ms)
						      : padded_time(event.time_ms));
	message.set_source_port(event.packet.source_port);
	message.set_destination_port(event.packet.destination_port);
	message.set_icmp_type(event.packet.icmp_type);
	message.set_icmp_code(event.packet.icmp_code);
	message.set_external_port(event.external_port);
	message.set_generation(event.generation);
	message.set_group(event.group);
	message.set_rule(event.rule);
	message.set_time_ns(event.time_ns);
	message.set_lost(event.lost);
	message.set_packets_out(event.packets_out);
	message.set_bytes_out(event.bytes_out);
	message.set_packets_in(event.packets_in);
	message.set_bytes_in(event.bytes_in);
	message.set_duration_ms(event.duration_ms);
	// Setting a string allocates memory even if it is empty.
	const auto set_text = [&](auto field, const std::string &value) {
		if (!value.empty())
			*(message.*field)() = value;
	};
	set_text(&v1::Event::mutable_reason, event.reason);
	set_text(&v1::Event::mutable_direction, event.direction);
	set_text(&v1::Event::mutable_server_name, event.server_name);
	set_text(&v1::Event::mutable_detail, event.detail);
	set_text(&v1::Event::mutable_method, event.method);
	set_text(&v1::Event::mutable_path, event.path);
	set_text(&v1::Event::mutable_group_name, event.group_name);
	set_text(&v1::Event::mutable_rule_name, event.rule_name);
	set_text(&v1::Event::mutable_hostname, event.hostname);
	return message;
}

TrafficEvent from_message(const v1::Event &message)
{
	TrafficEvent event;
	event.kind = std::ranges::find(event_names, message.kind()) - std::begin(event_names);
	event.verdict = std::ranges::find(model::verdict_rows, message.verdict(), &model::VerdictRow::name) -
			std::begin(model::verdict_rows);
	event.packet.protocol = parse_protocol(message.protocol()).value_or(0);
	event.packet.source = parse_address(message.source_address()).value_or(Address());
	event.packet.destination = parse_address(message.destination_address()).value_or(Address());
	if (!message.external_address().empty())
		event.external_address = parse_address(message.external_address()).value_or(Address());
	event.time_ms = parse_time_ms(message.time()).value_or(0);
	event.has_short_time = message.time().size() < std::string_view("1970-01-01T00:00:00.000Z").size();
	event.packet.source_port = message.source_port();
	event.packet.destination_port = message.destination_port();
	event.packet.icmp_type = message.icmp_type();
	event.packet.icmp_code = message.icmp_code();
	event.external_port = message.external_port();
	event.generation = message.generation();
	event.group = message.group();
	event.rule = message.rule();
	event.time_ns = message.time_ns();
	event.lost = message.lost();
	event.packets_out = message.packets_out();
	event.bytes_out = message.bytes_out();
	event.packets_in = message.packets_in();
	event.bytes_in = message.bytes_in();
	event.duration_ms = message.duration_ms();
	event.reason = message.reason();
	event.direction = message.direction();
	event.server_name = message.server_name();
	event.detail = message.detail();
	event.method = message.method();
	event.path = message.path();
	event.group_name = message.group_name();
	event.rule_name = message.rule_name();
	event.hostname = message.hostname();
	return event;
}

} // namespace neuwerk::dataplane
