// Records into a batch, and out of it as messages.
#include "dataplane/events/events.h"

#include "base/address.h"
#include "policy/inspection/reason.h"
#include "policy/model/abi_address.h"
#include "policy/model/verdicts.h"
#include "path/packet.h"

#include <arpa/inet.h>

#include <cstring>
#include <ctime>
#include <map>
#include <tuple>
#include <utility>

namespace neuwerk::dataplane {

namespace {

constexpr const char *event_names[] = {
#define NW_EVENT_NAME(name, why) #name,
	NW_EVENTS(NW_EVENT_NAME)
#undef NW_EVENT_NAME
};
constexpr const char *reason_names[] = {
#define NW_REASON_NAME(name) #name,
	NW_END_REASONS(NW_REASON_NAME)
#undef NW_REASON_NAME
};

template <std::size_t N>
const char *name_of(const char *const (&names)[N], std::size_t index)
{
	return index < N ? names[index] : "unknown";
}

// For events, whose time is that of a clock that nobody reads: RFC 3339 with milliseconds.
std::string time_of_day(std::uint64_t monotonic_ns)
{
	timespec monotonic{}, wall{};
	clock_gettime(CLOCK_MONOTONIC, &monotonic);
	clock_gettime(CLOCK_REALTIME, &wall);
	const auto ns_of = [](const timespec &time) {
		return std::int64_t{time.tv_sec} * 1'000'000'000 + time.tv_nsec;
	};
	const std::int64_t then_ns = ns_of(wall) - ns_of(monotonic) + static_cast<std::int64_t>(monotonic_ns);
	const std::time_t then_s = then_ns / 1'000'000'000;
	std::tm parts{};
	gmtime_r(&then_s, &parts);
	char words[64];
	const std::size_t length = std::strftime(words, sizeof words, "%Y-%m-%dT%H:%M:%S", &parts);
	std::snprintf(words + length, sizeof words - length, ".%03dZ",
		      static_cast<int>(then_ns / 1'000'000 % 1000));
	return words;
}

// format_protocol() keeps the numbers of these two, because stored policies have them.
std::string protocol_name(std::uint8_t protocol)
{
	if (nw_is_tunnel(protocol))
		return protocol == NW_PROTOCOL_ESP ? "esp" : "gre";
	return format_protocol(protocol);
}

v1::Event message_of(const EventRecord &record)
{
	const nw_event &event = record.event;
	v1::Event message;
	message.set_kind(name_of(event_names, event.kind));
	message.set_verdict(std::string(model::verdict_name(event.verdict)));
	message.set_generation(event.generation);
	message.set_group(event.group);
	message.set_rule(event.rule);
	message.set_protocol(protocol_name(event.protocol));
	message.set_source_address(format_address(model::from_abi(event.source)));
	message.set_source_port(NW_HOST16(event.source_port_be));
	message.set_destination_address(format_address(model::from_abi(event.destination)));
	if (nw_is_icmp(event.protocol) && event.kind != NW_EVENT_flow_started &&
	    event.kind != NW_EVENT_flow_ended) {
		message.set_icmp_type(NW_HOST16(event.destination_port_be) >> 8);
		message.set_icmp_code(NW_HOST16(event.destination_port_be) & 0xff);
	} else {
		message.set_destination_port(NW_HOST16(event.destination_port_be));
	}
	message.set_external_port(NW_HOST16(event.external_port_be));
	if (event.kind == NW_EVENT_tls_denied && event.reason < std::size(inspection::reason_rows)) {
		message.set_reason(std::string(inspection::reason_rows[event.reason].name));
		message.set_detail(std::string(inspection::reason_rows[event.reason].why));
	}
	if (event.kind == NW_EVENT_flow_ended) {
		message.set_reason(name_of(reason_names, event.reason));
		message.set_packets_out(record.packets_out);
		message.set_packets_in(record.packets_in);
		message.set_bytes_out(record.bytes_out);
		message.set_bytes_in(record.bytes_in);
	}
	return message;
}

bool has_server_name(const nw_event &event)
{
	return event.kind == NW_EVENT_name_mismatch || event.kind == NW_EVENT_tls_denied;
}

void set_name_and_detail(v1::Event &message, const std::string &both)
{
	const std::size_t end = both.find('\n');
	message.set_server_name(both.substr(0, end));
	if (end != std::string::npos && end + 1 < both.size())
		message.set_detail(both.substr(end + 1));
}

} // namespace

v1::Event event_of(const EventRecord &record, const model::FlowDetails &details)
{
	v1::Event message = message_of(record);
	if (record.event.kind != NW_EVENT_flow_started && record.event.kind != NW_EVENT_flow_ended)
		return message;
	if (details.external_be != 0)
		message.set_external_address(format_address(ipv4(ntohl(details.external_be))));
	message.set_direction(model::direction_name(details.role));
	if (record.event.kind == NW_EVENT_flow_started && details.role & NW_FLOW_HAIRPIN &&
	    details.role & NW_FLOW_INBOUND)
		message.set_reason("hairpin_target");
	message.set_duration_ms(details.age_ms);
	return message;
}

v1::Event event_of(const nw_denial &denial)
{
	const nw_denial_key &key = denial.key;
	return message_of({{.source = denial.source,
			    .destination = key.destination,
			    .destination_port_be = key.service_port_be,
			    .generation = key.generation,
			    .rule = key.rule,
			    .group = key.group,
			    .kind = key.kind < NW_EVENT_COUNT ? key.kind : __u8{NW_EVENT_denied},
			    .verdict = key.verdict,
			    .protocol = key.protocol}});
}

void append(v1::EventBatch &batch, const EventRecord &record, const std::string &server_name,
	    const model::FlowDetails &details)
{
	batch.mutable_flow_details()->append(reinterpret_cast<const char *>(&details), sizeof details);
	batch.mutable_records()->append(reinterpret_cast<const char *>(&record), sizeof record);
	if (has_server_name(record.event))
		batch.add_server_names(server_name);
}

void for_each_record(const v1::EventBatch &batch, const TakeRecord &take)
{
	EventRecord record{};
	model::FlowDetails details;
	const std::size_t count = batch.records().size() / sizeof record;
	const bool has_details = batch.flow_details().size() == count * sizeof details;
	for (std::size_t index = 0; index < count; index++) {
		std::memcpy(&record, batch.records().data() + index * sizeof record, sizeof record);
		if (has_details)
			std::memcpy(&details, batch.flow_details().data() + index * sizeof details,
				    sizeof details);
		take(record, details);
	}
}

void unpack(const v1::EventBatch &batch, FlowEvents flow_events, const TakeEvent &take,
	    const IsWatched &is_watched)
{
	std::uint64_t lost = batch.lost();
	int name_count = 0;
	const auto tell = [&](const EventRecord &record, std::uint64_t count,
			      const model::FlowDetails &details) {
		v1::Event message = event_of(record, details);
		message.set_time_ns(record.event.time_ns);
		message.set_time(time_of_day(record.event.time_ns));
		message.set_lost(std::exchange(lost, 0));
		if (has_server_name(record.event) && name_count < batch.server_names_size())
			set_name_and_detail(message, batch.server_names(name_count++));
		take(std::move(message), count);
	};
	using Likeness = std::tuple<std::uint32_t, std::uint32_t, std::uint16_t, std::uint8_t, std::uint8_t,
				    std::uint8_t, std::uint32_t>;
	struct Counted {
		EventRecord first;
		std::uint32_t role;
		std::uint64_t count = 0;
	};
	std::map<Likeness, Counted> counted;
	for_each_record(batch, [&](const EventRecord &record, const model::FlowDetails &details) {
		const nw_event &event = record.event;
		if (flow_events == FlowEvents::each ||
		    (event.kind != NW_EVENT_flow_started && event.kind != NW_EVENT_flow_ended) ||
		    (event.kind == NW_EVENT_flow_started && is_watched &&
		     is_watched(model::from_abi(event.destination))))
			tell(record, 1, details);
		else
			counted.try_emplace({event.rule, event.generation, event.group, event.kind,
					     event.protocol, event.reason, details.role},
					    Counted{record, details.role})
				.first->second.count++;
	});
	for (const auto &[likeness, same] : counted)
		tell(same.first, same.count, {.role = same.role});
}

} // namespace neuwerk::dataplane
