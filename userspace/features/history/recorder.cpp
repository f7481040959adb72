// Chooses the fields of each kind of record.
#include "features/history/recorder.h"

#include "path/inspect.h"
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

// ICMP has only an identifier, which counts as the client's port.
ConnectionHistory::Key key_of(const Endpoint &client, const Endpoint &remote, std::uint8_t protocol)
{
	const bool has_ports = protocol == NW_PROTOCOL_TCP || protocol == NW_PROTOCOL_UDP;
	return {client.address, remote.address, client.port, has_ports ? remote.port : 0, protocol};
}

ConnectionHistory::Reading reading_of(const telemetry::FlowRecord &flow)
{
	return {key_of(flow.inside, flow.remote, flow.protocol), flow.start_ms, flow.last_packet_ms,
		static_cast<std::int64_t>(flow.out.frame_bytes),
		static_cast<std::int64_t>(flow.in.frame_bytes)};
}

ConnectionHistory::Denial denial_kind_of(const dataplane::TrafficEvent &event)
{
	using Denial = ConnectionHistory::Denial;
	if (event.verdict == NW_VERDICT_dropped_blocked || event.kind == NW_EVENT_flow_denied)
		return Denial::of_open_flow;
	if (event.is_tls_denial())
		return Denial::of_name;
	// The first data of a TCP connection can show that it has no name.
	return event.kind == NW_EVENT_denied && event.packet.protocol == NW_PROTOCOL_TCP
		       ? Denial::of_packet
		       : Denial::of_open_flow;
}

} // namespace

HistoryRecorder::HistoryRecorder(Context &context, Dns &dns, Status &status, history::Aggregator &aggregator)
    : context_(context), dns_(dns), status_(status), aggregator_(aggregator),
      connections_(aggregator, unix_ms(), std::bind_front(&HistoryRecorder::set_rule, this))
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
			       .workload = status_.named_sets().selectors().workload_of(
				       packet.source, telemetry::start_of(event))};
	if (packet.protocol == NW_PROTOCOL_TCP || packet.protocol == NW_PROTOCOL_UDP)
		record.port = is_inbound ? packet.source_port : packet.destination_port;
	if (!record.hostname.empty()) {
		record.hostname_source = history::NameSource::observed;
	} else if (telemetry::Hostname name = is_inbound ? telemetry::Hostname() : dns_.name_for(event);
		   name.is_own()) {
		record.hostname = std::move(name.text);
		record.hostname_source = name.source;
	}
	return record;
}

void HistoryRecorder::set_rule(history::Record &record, const ConnectionHistory::Key &key,
			       std::uint32_t generation)
{
	if (record.verdict != Verdict::allowed || record.is_inbound)
		return;
	const auto &[client, remote, client_port, port, protocol] = key;
	if (auto found =
		    rule_for_name(status_.monitor(), dns_, generation,
				  {client, remote, protocol, client_port, port, nw_echo_request(protocol)},
				  record.hostname))
		std::tie(record.group, record.rule) = std::move(*found);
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
	if (event.reason == "no_server_name") { // An inferred name would look like the one that was denied.
		record.hostname.clear();
		record.hostname_source = {};
	}
	if (!event.method.empty()) {
		record.kind = Kind::request;
		record.detail = text(event.method, ' ', event.path, ": ", event.reason);
	} else if (!event.reason.empty()) {
		record.detail = event.reason;
	} else if ((event.is_audited() || nw_is_policy_denial(static_cast<nw_verdict>(event.verdict))) &&
		   !dns_.private_address_hint(event.packet).empty()) {
		record.detail = "private_address";
	} else if (!event.is_audited()) {
		record.detail = model::verdict_name(event.verdict);
	}
	using DenialKind = telemetry::DenialRecord::Kind;
	if (record.kind == Kind::request ||
	    (denial.kind != DenialKind::sample && denial.kind != DenialKind::connection)) {
		aggregator_.add(record);
		return;
	}
	const model::Packet &packet = event.packet;
	ConnectionHistory::Event decided{key_of({packet.source, packet.source_port},
						{packet.destination, packet.destination_port},
						packet.protocol),
					 event.generation, std::move(record)};
	if (event.is_audited())
		connections_.on_audited(std::move(decided));
	else
		connections_.on_denied(decided, denial_kind_of(event));
}

void HistoryRecorder::on_flow(const telemetry::FlowChange &change)
{
	const telemetry::FlowRecord &flow = change.flow;
	ConnectionHistory::Reading reading = reading_of(flow);
	// The end of a flow is never summed if scans may have recorded a part of it.
	const bool is_scanned =
		change.is_end && (flow.last_packet_ms - flow.start_ms >= ConnectionHistory::long_flow_ms ||
				  connections_.is_scanned(reading.key));
	const std::scoped_lock lock(budget_mutex_);
	if (!is_scanned && !budget_.admit(flow.inside.address, flow.time_ms,
					  {change.is_end ? 0 : 1, reading.bytes_out, reading.bytes_in}))
		return;
	const dataplane::TrafficEvent event = change.named();
	const auto describe = [&] { return record_of(event, flow.is_inbound); };
	reading.server_name = lower(event.server_name);
	if (change.is_end)
		connections_.on_end(reading, flow.time_ms, std::ref(describe));
	else
		connections_.on_start({reading.key, event.generation, describe()});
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
	const std::scoped_lock lock(query_mutex_);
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
		 .duration_ms = request.duration_ms(),
		 .server_name = request.host(),
		 .group_name = std::string(ended.group),
		 .rule_name = std::string(ended.rule)});
	record.kind = Kind::request;
	record.detail = request.method() + ' ' + request.path() + ": " + std::to_string(request.status());
	record.amounts = {1, static_cast<std::int64_t>(request.bytes_out()),
			  static_cast<std::int64_t>(request.bytes_in())};
	aggregator_.add(record);
}

bool HistoryRecorder::scan_flows(const v1::ListFlowsRequest &question, const FlowNames *flow_names,
				 const std::function<bool()> &goes_on)
{
	bool is_complete = true;
	const auto take = [&](const v1::Flow &listed) {
		const telemetry::FlowRecord flow = telemetry::record_of(listed, unix_ms());
		ConnectionHistory::Reading reading = reading_of(flow);
		reading.server_name = lower(listed.server_name());
		const auto describe = [&] {
			const FlowNames::Names found = flow_names->of(listed);
			dataplane::TrafficEvent event =
				telemetry::listed_flow({flow.inside.address, flow.remote.address,
							flow.protocol, flow.inside.port, flow.remote.port},
						       listed.age_ms());
			event.server_name = listed.server_name();
			event.group_name = found.group;
			event.rule_name = found.rule;
			return record_of(event, flow.is_inbound);
		};
		connections_.on_open(reading,
				     flow_names ? ConnectionHistory::Describe(std::ref(describe)) : nullptr);
		return is_complete = goes_on();
	};
	return status_.monitor().poller().list_flows(question, take) && is_complete;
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
	if (scan_flows({}, &flow_names, [this] { return !context_.startup.is_stopping; }))
		connections_.end_scan();
}

void HistoryRecorder::refresh(const std::optional<Network> &clients)
{
	const std::unique_lock lock(refresh_mutex_, std::try_to_lock);
	const Instant start = context_.clock.now();
	if (!lock || start < refresh_due_ || !context_.startup.is_serving)
		return;
	v1::ListFlowsRequest question;
	if (clients)
		question.add_networks(format_network(*clients));
	if (const auto poller = status_.monitor().poller().status();
	    poller && (clients || poller->active_flows() <= refresh_limit_count))
		scan_flows(question, nullptr, [&] { return context_.clock.now() < start + refresh_time; });
	const Instant end = context_.clock.now();
	refresh_due_ = end + (end - start) * refresh_pause_factor;
}

void HistoryRecorder::record_last_bytes()
{
	const Instant deadline = context_.clock.now() + last_scan_time;
	if (status_.monitor().poller().status())
		scan_flows({}, nullptr, [&] { return context_.clock.now() < deadline; });
}

} // namespace neuwerk::daemon
