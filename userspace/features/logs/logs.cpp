// Connects the sources of records to the outputs.
#include "features/logs/logs.h"

#include "base/host_name.h"
#include "base/log.h"
#include "controller/sets/named/named_sets.h"
#include "features/dns/dns.h"
#include "features/logs/port_indexes.h"
#include "features/logs/logs_config.h"
#include "features/logs/records/json_line.h"
#include "features/logs/records/traffic_log.h"
#include "features/status/flow_names.h"
#include "features/status/status.h"
#include "telemetry/events/admin_events.h"
#include "telemetry/events/dns_events.h"
#include "telemetry/events/traffic_events.h"

#include "neuwerk/v1/proxy.pb.h"

#include <sys/utsname.h>

namespace neuwerk::daemon {

namespace {

namespace topic = logs::topic;
using logs::Severity;

std::string logged_hostname(const LogsConfig &config)
{
	utsname system{};
	if (!config.hostname.empty())
		return config.hostname;
	return uname(&system) == 0 ? parse_host_name(system.nodename).value_or("-") : "-";
}

void log_query(logs::Router &router, const logs::TrafficLog &traffic, const telemetry::AnsweredQuery &query)
{
	const bool is_plain = query.is_allowed && !query.is_audited;
	const logs::Topics topics = is_plain ? topic::dns : topic::dns | topic::denials;
	if (!router.wants(topics))
		return;
	const auto [kind, severity] = is_plain           ? std::pair("dns_allowed", Severity::info)
				      : query.is_allowed ? std::pair("dns_audited", Severity::notice)
							 : std::pair("dns_denied", Severity::warning);
	logs::JsonLine line(kind, severity, unix_ms(), router.node);
	line.add("source_address", format_address(query.client));
	line.add("workload", traffic.workload_of(query.client, Instant::max()));
	line.add("hostname", query.name.empty() ? "." : query.name);
	line.add("query_type", query_type_name(query.type));
	line.add("response", names::rcode_name(query.rcode));
	line.add("addresses", query.addresses);
	line.add("group_name", query.group);
	line.add("rule_name", query.rule);
	line.add("generation", query.generation);
	line.add("reason", query.reason);
	router.publish(topics, line.finish());
}

void log_request(logs::Router &router, const logs::TrafficLog &traffic,
		 const telemetry::ProxiedRequest &ended)
{
	const v1::ProxyRequest &request = ended.request;
	logs::JsonLine line("request", request.reason().empty() ? Severity::info : Severity::notice,
			    request.time_ms(), router.node);
	line.add("result", request.result());
	line.add("source_address", request.source_address());
	line.add("source_port", request.source_port());
	line.add("workload",
		 traffic.workload_of(parse_address(request.source_address()).value_or(Address()),
				     telemetry::start_of({.time_ms = request.time_ms(),
							  .duration_ms = request.duration_ms()})));
	line.add("destination_address", request.destination_address());
	line.add("destination_port", request.destination_port());
	line.add("method", request.method());
	line.add("hostname", request.host());
	line.add("path", request.path());
	line.add("query", request.query());
	line.add("status", request.status());
	line.add("bytes_out", request.bytes_out());
	line.add("bytes_in", request.bytes_in());
	line.add("duration_ms", request.duration_ms());
	line.add("group_name", ended.group);
	line.add("rule_name", ended.rule);
	line.add("generation", request.generation());
	line.add("reason", request.reason());
	router.publish(topic::requests, line.finish());
}

void log_admin_request(logs::Router &router, const telemetry::AdminRequest &ended)
{
	logs::JsonLine line(ended.is_login ? "login" : "admin_request",
			    ended.is_success ? Severity::notice : Severity::warning, unix_ms(), router.node);
	line.add("actor", ended.subject.sub);
	line.add("service_account", ended.subject.service_account.value_or(""));
	line.add("peer", ended.peer);
	line.add("method", ended.method);
	line.add("path", ended.path);
	line.add("status", static_cast<std::uint64_t>(ended.status));
	line.add("result", ended.is_success ? "success" : "failure");
	for (const auto &[key, value] : ended.object)
		line.add("object_" + key, value);
	logs::Record record = line.finish();
	record.may_use_reserve = ended.is_success && !ended.is_login; // Only an administrator can cause it.
	router.publish(topic::admin, record);
}

void log_node_change(logs::Router &router, logs::JsonLine line)
{
	logs::Record record = line.finish();
	record.may_use_reserve = true;
	router.publish(topic::admin, record);
}

} // namespace

const ConfigSection Logs::config_section{logs_keys, check_logs};

Logs::Logs(Context &context, PolicyComponent &policy, Dns &dns, Status &status)
    : context_(context), policy_(policy), status_(status),
      router_(std::make_shared<logs::Router>(logged_hostname(context.config.of<LogsConfig>())))
{
	for (const logs::OutputSettings &output : context.config.of<LogsConfig>().outputs)
		router_->add(output, context.clock);
	traffic_ = std::make_unique<logs::TrafficLog>(*router_, std::bind_front(&Dns::name_for, &dns));
	traffic_->workload_of =
		std::bind_front(&sets::SelectorSets::workload_of, &status.named_sets().selectors());
	traffic_->set_rule = [&status, &dns](dataplane::TrafficEvent &event, std::string_view name) {
		if (auto found = rule_for_name(status.monitor(), dns, event.generation, event.packet, name))
			std::tie(event.group_name, event.rule_name) = std::move(*found);
	};
	traffic_->ifindex_of =
		std::bind_front(&PortIndexes::find,
				std::make_shared<PortIndexes>(context.config.dataplane.ports, context.clock));
	subscribe();
	if (router_->wants(topic::admin))
		policy.on_reload([router = router_] {
			log_node_change(*router, {"reloaded", Severity::notice, unix_ms(), router->node});
		});
}

Logs::~Logs()
{
	subscriptions_.clear();
	if (scanner_)
		save_meter();
	const Instant deadline = SystemClock().now() + flush_timeout;
	for (logs::Output &output : router_->outputs)
		output.stop(deadline);
}

Result<> Logs::start(Phase phase)
{
	const bool has_meter = !context_.config.dataplane.ports.empty() && router_->wants(topic::ipfix_flows);
	if (phase == Phase::restore && has_meter) // The backlogs are published from the next phase on.
		traffic_->meter.restore(context_.files.read(meter_path()).value_or(""));
	if (phase != Phase::enforce)
		return {};
	for (logs::Output &output : router_->outputs)
		output.start();
	if (has_meter)
		scanner_.emplace().start(
			std::chrono::seconds(context_.config.of<LogsConfig>().active_timeout_s),
			[this] { scan_flows(); });
	return {};
}

void Logs::stop()
{
	if (scanner_)
		scanner_->stop();
}

void Logs::subscribe()
{
	telemetry::EventFeed &events = context_.events;
	if (router_->wants(topic::dns | topic::denials))
		subscriptions_.push_back(events.subscribe<telemetry::AnsweredQuery>(
			"logs", [this](const auto &query) { log_query(*router_, *traffic_, query); }));
	if (router_->wants(topic::requests))
		subscriptions_.push_back(events.subscribe<telemetry::ProxiedRequest>(
			"logs", [this](const auto &ended) { log_request(*router_, *traffic_, ended); }));
	if (router_->wants(topic::admin))
		subscriptions_.push_back(events.subscribe<telemetry::AdminRequest>(
			"logs", [this](const auto &ended) { log_admin_request(*router_, ended); }));
	if (router_->wants(topic::denials))
		subscriptions_.push_back(events.subscribe<telemetry::DenialRecord>(
			"logs", [this](const auto &denial) { traffic_->on_denial(denial); }));
	if (router_->wants(topic::flows | topic::nat | topic::ipfix_flows))
		subscriptions_.push_back(events.subscribe<telemetry::FlowChange>(
			"logs", [this](const auto &change) { traffic_->on_flow(change); }));
	if (router_->wants(~(topic::dns | topic::admin | topic::requests)))
		subscriptions_.push_back(
			events.subscribe<telemetry::BatchEnded>("logs", [this](const auto &end) {
				lost_event_count_ += end.lost_count;
				if (end.lost_count > 0)
					loss_warning_until_ =
						context_.clock.now() + logs::Output::loss_warning_time;
			}));
}

void Logs::scan_flows()
{
	PollerLink &poller = status_.monitor().poller();
	if (!poller.status()) // Unlike the list, this call has a timeout.
		return;
	const std::chrono::seconds timeout(context_.config.of<LogsConfig>().active_timeout_s);
	traffic_->meter.begin_scan();
	const auto take = [&](const v1::Flow &flow) {
		traffic_->on_open_flow(telemetry::record_of(flow, unix_ms()), timeout);
		return !context_.startup.is_stopping;
	};
	const Result<> listed = poller.list_flows({}, take);
	traffic_->meter.end_scan(listed && !context_.startup.is_stopping);
	save_meter();
}

std::string Logs::meter_path() const
{
	return context_.config.paths.run + "/ipfix-flows";
}

void Logs::save_meter()
{
	const Result<> saved = write_whole(context_.files, meter_path(), traffic_->meter.save());
	if (std::exchange(is_meter_saved_, saved.has_value()) && !saved)
		log::warning("IPFIX will count long flows again after a restart: " + saved.error().what);
}

Result<> Logs::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate)
{
	Result<> activated = activate();
	if (!activated || !router_->wants(topic::admin))
		return activated;
	logs::JsonLine line("policy_activated", Severity::notice, unix_ms(), router_->node);
	line.add("generation", swap.generation);
	if (const std::uint64_t revision = policy_.generations().origin(swap.generation).revision)
		line.add("revision", revision);
	log_node_change(*router_, std::move(line));
	return activated;
}

} // namespace neuwerk::daemon
