// Chooses the fields of each kind of record.
#include "features/history/recorder.h"

#include "base/spelling.h"
#include "base/text.h"
#include "controller/sets/named/named_sets.h"
#include "features/dns/dns.h"
#include "features/status/flow_names.h"
#include "neuwerk/v1/proxy.pb.h"
#include "path/packet.h"
#include "policy/model/abi_address.h"
#include "policy/model/verdicts.h"

namespace neuwerk::daemon {

namespace {

using history::Kind, history::Verdict;

ConnectionHistory::Key key_of(const model::Packet &packet)
{
	return {packet.source, packet.destination, packet.source_port, packet.destination_port,
		packet.protocol};
}

ConnectionHistory::Reading reading_of(const dataplane::TrafficEvent &flow, std::int64_t idle_ms)
{
	return {key_of(flow.packet), flow.time_ms - static_cast<std::int64_t>(flow.duration_ms),
		flow.time_ms - idle_ms, static_cast<std::int64_t>(flow.bytes_out),
		static_cast<std::int64_t>(flow.bytes_in)};
}

dataplane::TrafficEvent event_of_flow(const v1::Flow &flow)
{
	return {.packet = {.source = parse_address(flow.inside_address()).value_or(Address()),
			   .destination = parse_address(flow.remote_address()).value_or(Address()),
			   .protocol = parse_protocol(flow.protocol()).value_or(0),
			   .source_port = static_cast<std::uint16_t>(flow.inside_port()),
			   .destination_port = static_cast<std::uint16_t>(flow.remote_port())},
		.time_ms = unix_ms(),
		.bytes_out = flow.bytes_out(),
		.bytes_in = flow.bytes_in(),
		.duration_ms = flow.age_ms(),
		.server_name = flow.server_name()};
}

// Scans have recorded a part of a long flow, so its end is never summed.
bool is_within(FlowBudget &budget, const dataplane::EventRecord &raw, const model::FlowDetails &details,
	       std::int64_t time_ms)
{
	const bool is_start = raw.event.kind == NW_EVENT_flow_started;
	if (!is_start && (raw.event.kind != NW_EVENT_flow_ended ||
			  details.age_ms >= details.idle_ms + ConnectionHistory::long_flow_ms))
		return true;
	return budget.admit(model::from_abi(raw.event.source), time_ms,
			    {is_start ? 1 : 0, static_cast<std::int64_t>(raw.bytes_out),
			     static_cast<std::int64_t>(raw.bytes_in)});
}

} // namespace

HistoryRecorder::HistoryRecorder(Context &context, PolicyComponent &policy, Dns &dns, Status &status,
				 history::Aggregator &aggregator)
    : context_(context), policy_(policy), dns_(dns), status_(status), aggregator_(aggregator),
      since_ns_(std::chrono::nanoseconds(SystemClock().now().time_since_epoch()).count()),
      connections_(aggregator, unix_ms())
{
	using namespace telemetry;
	auto &events = context.events;
	subscriptions_.push_back(events.subscribe<BacklogBatch>(
		"history", [this](const auto &next) { on_batch(next.batch); }));
	subscriptions_.push_back(events.subscribe<DeniedPackets>(
		"history", [this](const auto &denied) { denials_.add_count(denied.entry, denied.count); }));
	subscriptions_.push_back(events.subscribe<DenialRoundEnded>(
		"history", [this](const auto &round) { on_denial_round(round.overflow_packets); }));
	subscriptions_.push_back(
		events.subscribe<AnsweredQuery>("history", [this](const auto &query) { on_query(query); }));
	subscriptions_.push_back(events.subscribe<ProxiedRequest>(
		"history", [this](const auto &ended) { on_request(ended); }));
	subscriptions_.push_back(events.subscribe<LiveTraffic>("history", [this](const auto &live) {
		if (live.event.is_tls_denial()) // A backlog has no server names.
			aggregator_.add(denial_of(live.event));
	}));
}

dataplane::TrafficEvent HistoryRecorder::named(dataplane::TrafficEvent event, std::int64_t time_ms) const
{
	name_event(event, policy_.generations());
	event.time_ms = time_ms;
	return event;
}

history::Record HistoryRecorder::record_of(const dataplane::TrafficEvent &event, bool is_inbound)
{
	const model::Packet &packet = event.packet;
	history::Record record{.position = {event.time_ms != 0 ? event.time_ms : unix_ms()},
			       .client = packet.source,
			       .is_inbound = is_inbound,
			       .protocol = packet.protocol,
			       .address = packet.destination,
			       .hostname = lower(event.server_name),
			       .group = event.group_name,
			       .rule = event.rule_name,
			       .workload = status_.named_sets().selectors().workload_of(packet.source)};
	if (packet.protocol == NW_PROTOCOL_TCP || packet.protocol == NW_PROTOCOL_UDP)
		record.port = is_inbound ? packet.source_port : packet.destination_port;
	if (is_inbound || !record.hostname.empty())
		return record;
	std::unique_lock lock(answers_mutex_);
	record.hostname = answers_.find(packet.source, packet.destination);
	lock.unlock();
	if (record.hostname.empty())
		record.hostname = dns_.name_of(packet.destination);
	return record;
}

history::Record HistoryRecorder::denial_of(const dataplane::TrafficEvent &event)
{
	history::Record record = record_of(event);
	record.verdict = event.is_audited() ? Verdict::audited : Verdict::denied;
	if (!event.method.empty()) {
		record.kind = Kind::request;
		record.detail = text(event.method, ' ', event.path, ": ", event.reason);
	} else if (!event.reason.empty()) {
		record.detail = event.reason;
	} else if (!event.is_audited()) {
		record.detail = model::verdict_name(event.verdict);
	}
	return record;
}

void HistoryRecorder::on_batch(const v1::EventBatch &batch)
{
	const dataplane::EventClock clock;
	const std::scoped_lock lock(budget_mutex_);
	int index = -1;
	dataplane::for_each_record(batch, [&](const dataplane::EventRecord &raw,
					      const model::FlowDetails &details) {
		index++;
		if (!is_within(budget_, raw, details, clock.unix_ms_of(raw.event)))
			return;
		dataplane::TrafficEvent event = dataplane::event_of(raw, details);
		event.time_ms = clock.unix_ms_of(raw.event);
		if (index < batch.flow_names_size())
			event.server_name = batch.flow_names(index);
		const auto describe = [&] {
			return record_of(named(event, event.time_ms), (details.role & NW_FLOW_INBOUND) != 0);
		};
		if (event.kind == NW_EVENT_flow_started)
			connections_.on_start(key_of(event.packet), describe());
		else if (event.kind == NW_EVENT_flow_ended)
			connections_.on_end(reading_of(event, details.idle_ms), std::ref(describe));
		else if (event.kind == NW_EVENT_throttled)
			aggregator_.add(denial_of(named(event, event.time_ms)));
		else if (!event.is_tls_denial() && std::cmp_greater_equal(raw.event.time_ns, since_ns_))
			denials_.add_sample(raw.event);
	});
	budget_.flush(aggregator_);
	if (batch.lost() > 0)
		aggregator_.add({.position = {unix_ms()},
				 .is_aggregate = true,
				 .detail = "lost events",
				 .amounts = {static_cast<std::int64_t>(batch.lost())}});
}

// XDP counts packets by destination. Those without a sample go to the last client of that destination.
void HistoryRecorder::on_denial_round(std::uint64_t overflow_packets)
{
	const dataplane::EventClock clock;
	const telemetry::DenialMerger::Merged merged = denials_.end_round(overflow_packets);
	for (const nw_event &sample : merged.samples)
		aggregator_.add(
			denial_of(named(dataplane::event_of({sample}, {}), clock.unix_ms_of(sample))));
	for (const auto &[denial, packets] : merged.aggregates) {
		history::Record record = denial_of(named(dataplane::event_of(denial), unix_ms()));
		record.amounts.count = static_cast<std::int64_t>(packets);
		aggregator_.add(record);
	}
	if (merged.overflow_packets > 0)
		aggregator_.add({.position = {unix_ms()},
				 .verdict = Verdict::denied,
				 .is_aggregate = true,
				 .amounts = {static_cast<std::int64_t>(merged.overflow_packets)}});
}

void HistoryRecorder::on_query(const telemetry::AnsweredQuery &query)
{
	const Verdict passed = query.is_audited ? Verdict::audited : Verdict::allowed;
	std::string workload = status_.named_sets().selectors().workload_of(query.client);
	const std::scoped_lock lock(answers_mutex_);
	query_.position = {unix_ms()};
	query_.client = query.client;
	query_.verdict = query.is_allowed ? passed : Verdict::denied;
	query_.hostname = query.name.empty() ? "." : query.name;
	query_.group = query.group;
	query_.rule = query.rule;
	query_.workload = std::move(workload);
	if (const std::pair<int, int> now{query.type, query.rcode};
	    std::exchange(type_and_rcode_, now) != now)
		query_.detail = query_type_name(query.type) + ' ' + names::rcode_name(query.rcode);
	aggregator_.add(query_);
	for (const Address &address : query.addresses)
		answers_.put(query.client, address, query.origin.empty() ? query.name : query.origin);
}

// A query string can hold secrets, so it is left out.
void HistoryRecorder::on_request(const telemetry::ProxiedRequest &ended)
{
	const v1::ProxyRequest &request = ended.request;
	if (request.result() != "allowed") // It has arrived as LiveTraffic.
		return;
	history::Record record = record_of(
		{.packet = {.source = parse_address(request.source_address()).value_or(Address()),
			    .destination = parse_address(request.destination_address()).value_or(Address()),
			    .protocol = NW_PROTOCOL_TCP,
			    .destination_port = static_cast<std::uint16_t>(request.destination_port())},
		 .time_ms = request.time_ms(),
		 .server_name = request.host(),
		 .group_name = std::string(ended.group),
		 .rule_name = std::string(ended.rule)});
	record.kind = Kind::request;
	record.detail = request.method() + ' ' + request.path() + ": " + std::to_string(request.status());
	record.amounts = {1, static_cast<std::int64_t>(request.bytes_out()),
			  static_cast<std::int64_t>(request.bytes_in())};
	aggregator_.add(record);
}

void HistoryRecorder::scan_flows_if_due()
{
	if (context_.clock.now() < scan_due_ || !context_.startup.is_serving || context_.startup.is_stopping)
		return;
	const auto poller = status_.monitor().poller().status(); // Unlike the list, this call has a timeout.
	if (!poller)
		return;
	scan_due_ = context_.clock.now() + scan_pause_min +
		    scan_pause_per_flow * static_cast<std::int64_t>(poller->active_flows());
	const FlowNames flow_names(status_.monitor(), &dns_);
	const auto take = [&](const v1::Flow &flow) {
		dataplane::TrafficEvent event = event_of_flow(flow);
		connections_.on_open(reading_of(event, std::int64_t{flow.idle_seconds()} * 1000), [&] {
			const FlowNames::Names found = flow_names.of(flow);
			event.group_name = found.group;
			event.rule_name = found.rule;
			return record_of(event, flow.direction() == "inbound");
		});
		return !context_.startup.is_stopping;
	};
	if (status_.monitor().poller().list_flows({}, take))
		connections_.end_scan();
}

} // namespace neuwerk::daemon
