// Sorts the events of a batch into flows and denials, and matches sampled denials with their counts.
#include "telemetry/traffic/traffic_decoder.h"

#include "base/address.h"
#include "base/unix_time.h"
#include "policy/model/abi_address.h"

#include <arpa/inet.h>

namespace neuwerk::telemetry {

namespace {

using dataplane::EventRecord, dataplane::TrafficEvent, model::FlowDetails;
using Kind = DenialRecord::Kind;

FlowRecord flow_of(const EventRecord &raw, const FlowDetails &details, std::int64_t time_ms)
{
	const nw_event &event = raw.event;
	const Endpoint inside{model::from_abi(event.source), ntohs(event.source_port_be)};
	const bool is_translated = details.external_be != 0 && inside.address.is_ipv4();
	return {.inside = inside,
		.remote = {model::from_abi(event.destination), ntohs(event.destination_port_be)},
		.external = {is_translated ? ipv4(ntohl(details.external_be)) : inside.address,
			     ntohs(event.external_port_be)},
		.protocol = event.protocol,
		.is_inbound = (details.role & NW_FLOW_INBOUND) != 0,
		.is_internal = (details.role & NW_FLOW_INTERNAL) != 0,
		.is_translated = is_translated,
		.out = {raw.packets_out, raw.bytes_out},
		.in = {raw.packets_in, raw.bytes_in},
		.time_ms = time_ms,
		.start_ms = time_ms - details.age_ms,
		.last_packet_ms = time_ms - details.idle_ms};
}

} // namespace

FlowRecord record_of(const v1::Flow &flow, std::int64_t now_ms)
{
	const auto endpoint = [](const std::string &address, std::uint32_t port) {
		return Endpoint{parse_address(address).value_or(Address()), static_cast<std::uint16_t>(port)};
	};
	const bool is_translated = !flow.external_address().empty();
	return {.inside = endpoint(flow.inside_address(), flow.inside_port()),
		.remote = endpoint(flow.remote_address(), flow.remote_port()),
		.external = endpoint(is_translated ? flow.external_address() : flow.inside_address(),
				     flow.external_port()),
		.protocol = parse_protocol(flow.protocol()).value_or(0),
		.is_inbound = flow.direction() == "inbound",
		.is_internal = flow.direction() == "internal",
		.is_translated = is_translated,
		.out = {flow.packets_out(), flow.bytes_out()},
		.in = {flow.packets_in(), flow.bytes_in()},
		.time_ms = now_ms,
		.start_ms = now_ms - static_cast<std::int64_t>(flow.age_ms()),
		.last_packet_ms = now_ms - std::int64_t{flow.idle_seconds()} * 1000};
}

void TrafficDecoder::start(bool has_backlogs)
{
	wants_denials_ = events_.has_subscriber<DenialRecord>();
	if (has_backlogs && (wants_denials_ || events_.has_subscriber<FlowChange>()))
		subscriptions_.push_back(events_.subscribe<BacklogBatch>(
			"traffic records", [this](const auto &next) { on_batch(next.batch); }));
	if (wants_denials_)
		subscriptions_.push_back(
			events_.subscribe<LiveTraffic>("traffic records", [this](const auto &live) {
				if (live.event.is_tls_denial()) // A backlog lacks their server names.
					events_.publish([&] {
						return DenialRecord{Kind::connection, live.event};
					});
			}));
}

void TrafficDecoder::add_denied(const nw_denial &entry, std::uint64_t packets)
{
	if (wants_denials_)
		denials_.add_count(entry, packets);
	TrafficEvent last = dataplane::event_of(entry);
	add_names_(last);
	events_.publish([&] { return DeniedPackets{last, packets}; });
}

void TrafficDecoder::publish(Kind kind, TrafficEvent event, std::int64_t time_ms, std::uint64_t count)
{
	events_.publish([&] {
		event.time_ms = time_ms;
		add_names_(event);
		return DenialRecord{kind, event, count};
	});
}

void TrafficDecoder::on_batch(const v1::EventBatch &batch)
{
	const dataplane::EventClock clock;
	int count = 0;
	dataplane::for_each_record(batch, [&](const EventRecord &raw, const FlowDetails &details) {
		const int index = count++;
		const std::uint8_t kind = raw.event.kind;
		const std::int64_t time_ms = clock.unix_ms_of(raw.event);
		const auto named = [&] {
			TrafficEvent event = dataplane::event_of(raw, details);
			event.time_ns = raw.event.time_ns;
			event.time_ms = time_ms;
			if (index < batch.flow_names_size())
				event.server_name = batch.flow_names(index);
			add_names_(event);
			return event;
		};
		if (kind == NW_EVENT_flow_started || kind == NW_EVENT_flow_ended)
			events_.publish([&] {
				return FlowChange{flow_of(raw, details, time_ms), kind == NW_EVENT_flow_ended,
						  raw.event.reason, std::ref(named)};
			});
		else if (kind == NW_EVENT_throttled)
			publish(Kind::throttled, dataplane::event_of(raw, details), time_ms);
		else if (kind != NW_EVENT_tls_denied && kind != NW_EVENT_name_mismatch &&
			 raw.event.time_ns >= since_ns_ && wants_denials_)
			denials_.add_sample(raw.event);
	});
	events_.publish([&] { return BatchEnded{batch.lost()}; });
}

void TrafficDecoder::end_denial_round(std::uint64_t overflow_packets)
{
	const dataplane::EventClock clock;
	const DenialMerger::Merged merged = denials_.end_round(overflow_packets);
	for (const auto &[denial, packets] : merged.aggregates)
		publish(Kind::aggregate, dataplane::event_of(denial), unix_ms(), packets);
	if (merged.overflow_packets > 0)
		publish(Kind::unattributed, {}, unix_ms(), merged.overflow_packets);
	for (const nw_event &sample : merged.samples) {
		TrafficEvent event = dataplane::event_of({sample}, {});
		event.time_ns = sample.time_ns;
		publish(Kind::sample, std::move(event), clock.unix_ms_of(sample));
	}
}

} // namespace neuwerk::telemetry
