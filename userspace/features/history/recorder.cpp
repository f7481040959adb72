// Chooses the fields of each kind of record.
#include "features/history/recorder.h"

#include "base/spelling.h"
#include "base/text.h"
#include "controller/sets/named/named_sets.h"
#include "features/dns/dns.h"
#include "features/status/flow_names.h"
#include "neuwerk/v1/proxy.pb.h"
#include "path/packet.h"
#include "policy/model/verdicts.h"

namespace neuwerk::daemon {

namespace {

using history::Kind, history::Verdict;

ConnectionHistory::Reading reading_of(const telemetry::FlowRecord &flow)
{
	return {{flow.inside.address, flow.remote.address, flow.inside.port, flow.remote.port, flow.protocol},
		flow.start_ms,
		flow.last_packet_ms,
		static_cast<std::int64_t>(flow.out.frame_bytes),
		static_cast<std::int64_t>(flow.in.frame_bytes)};
}

} // namespace

HistoryRecorder::HistoryRecorder(Context &context, Dns &dns, Status &status, history::Aggregator &aggregator)
    : context_(context), dns_(dns), status_(status), aggregator_(aggregator),
      connections_(aggregator, unix_ms())
{
	using namespace telemetry;
	auto &events = context.events;
	subscriptions_.push_back(
		events.subscribe<FlowChange>("history", [this](const auto &change) { on_flow(change); }));
	subscriptions_.push_back(
		events.subscribe<DenialRecord>("history", [this](const auto &denial) { on_denial(denial); }));
	subscriptions_.push_back(events.subscribe<BatchEnded>(
		"history", [this](const auto &end) { on_batch_end(end.lost_count); }));
	subscriptions_.push_back(
		events.subscribe<AnsweredQuery>("history", [this](const auto &query) { on_query(query); }));
	subscriptions_.push_back(events.subscribe<ProxiedRequest>(
		"history", [this](const auto &ended) { on_request(ended); }));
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

void HistoryRecorder::on_denial(const telemetry::DenialRecord &denial)
{
	const dataplane::TrafficEvent &event = denial.event;
	const history::Amounts amounts{static_cast<std::int64_t>(denial.count)};
	if (denial.kind == telemetry::DenialRecord::Kind::unattributed) {
		aggregator_.add({.position = {event.time_ms},
				 .verdict = Verdict::denied,
				 .is_aggregate = true,
				 .amounts = amounts});
		return;
	}
	history::Record record = record_of(event);
	record.amounts = amounts;
	record.verdict = event.is_audited() ? Verdict::audited : Verdict::denied;
	if (!event.method.empty()) {
		record.kind = Kind::request;
		record.detail = text(event.method, ' ', event.path, ": ", event.reason);
	} else if (!event.reason.empty()) {
		record.detail = event.reason;
	} else if (!event.is_audited()) {
		record.detail = model::verdict_name(event.verdict);
	}
	aggregator_.add(record);
}

void HistoryRecorder::on_flow(const telemetry::FlowChange &change)
{
	const telemetry::FlowRecord &flow = change.flow;
	const ConnectionHistory::Reading reading = reading_of(flow);
	// Scans have recorded a part of a long flow, so its end is never summed.
	const bool is_long =
		change.is_end && flow.last_packet_ms - flow.start_ms >= ConnectionHistory::long_flow_ms;
	const std::scoped_lock lock(budget_mutex_);
	if (!is_long && !budget_.admit(flow.inside.address, flow.time_ms,
				       {change.is_end ? 0 : 1, reading.bytes_out, reading.bytes_in}))
		return;
	const auto describe = [&] { return record_of(change.named(), flow.is_inbound); };
	if (change.is_end)
		connections_.on_end(reading, std::ref(describe));
	else
		connections_.on_start(reading.key, describe());
}

void HistoryRecorder::on_batch_end(std::uint64_t lost_count)
{
	const std::scoped_lock lock(budget_mutex_);
	budget_.flush(aggregator_);
	if (lost_count > 0)
		aggregator_.add({.position = {unix_ms()},
				 .is_aggregate = true,
				 .detail = "lost events",
				 .amounts = {static_cast<std::int64_t>(lost_count)}});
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
	if (request.result() != "allowed") // It has arrived as a DenialRecord.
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
	const auto take = [&](const v1::Flow &listed) {
		const telemetry::FlowRecord flow = telemetry::record_of(listed, unix_ms());
		connections_.on_open(reading_of(flow), [&] {
			const FlowNames::Names found = flow_names.of(listed);
			return record_of({.packet = {flow.inside.address, flow.remote.address, flow.protocol,
						     flow.inside.port, flow.remote.port},
					  .server_name = listed.server_name(),
					  .group_name = std::string(found.group),
					  .rule_name = std::string(found.rule)},
					 flow.is_inbound);
		});
		return !context_.startup.is_stopping;
	};
	if (status_.monitor().poller().list_flows({}, take))
		connections_.end_scan();
}

} // namespace neuwerk::daemon
