// Connects the sources of records to the outputs.
#include "features/logs/logs.h"

#include "base/host_name.h"
#include "base/log.h"
#include "controller/config/proxy_socket.h"
#include "controller/supervision/event_position.h"
#include "features/dns/dns.h"
#include "features/logs/admin_log.h"
#include "features/logs/logs_config.h"
#include "features/logs/records/json_line.h"
#include "features/logs/records/traffic_log.h"
#include "features/status/status.h"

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

void log_query(logs::Router &router, const names::AnsweredQuery &query)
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

void log_node_change(logs::Router &router, logs::JsonLine line)
{
	logs::Record record = line.finish();
	record.may_use_reserve = true;
	router.publish(topic::admin, record);
}

} // namespace

const ConfigSection Logs::config_section{read_logs, explain_logs, check_logs};

Logs::Logs(Context &context, PolicyComponent &policy, Dns &dns, Status &status)
    : context_(context), policy_(policy),
      router_(std::make_shared<logs::Router>(logged_hostname(context.config.of<LogsConfig>())))
{
	for (const logs::OutputSettings &output : context.config.of<LogsConfig>().outputs)
		router_->add(output, context.clock);
	traffic_ = std::make_unique<logs::TrafficLog>(*router_, [&policy, &dns](v1::Event &event) {
		name_event(event, policy.generations());
		event.set_hostname(
			dns.name_of(parse_address(event.destination_address()).value_or(Address())));
	});
	if (router_->wants(topic::dns | topic::denials))
		dns.query_tap().on_every_query = [router = router_](const names::AnsweredQuery &query) {
			log_query(*router, query);
		};
	if (router_->wants(topic::denials))
		status.denial_tap() = {
			.on_counted = std::bind_front(&logs::DenialMerger::add_count, &traffic_->denials),
			.on_round = std::bind_front(&logs::TrafficLog::end_denial_round, traffic_.get()),
			.on_tls = [router = router_](const v1::Event &event) {
				logs::log_tls_denial(*router, event);
			}};
	if (router_->wants(topic::admin))
		policy.on_reload([router = router_] {
			log_node_change(*router, {"reloaded", Severity::notice, unix_ms(), router->node});
		});
}

Logs::~Logs()
{
	poller_.reset();
	proxy_.reset();
	traffic_->end_denial_round(0);
	if (scanner_)
		save_meter();
	const Instant deadline = SystemClock().now() + flush_timeout;
	for (logs::Output &output : router_->outputs)
		output.stop(deadline);
}

Result<> Logs::start(Phase phase)
{
	if (phase != Phase::enforce)
		return {};
	for (logs::Output &output : router_->outputs)
		output.start();
	if (!context_.config.dataplane.ports.empty() && router_->wants(~(topic::dns | topic::admin)))
		watch_flows();
	else // The events from now on must not count as lost when an output is added again.
		for (const auto &socket :
		     {poller_socket_of(context_.config), proxy_socket_of(context_.config)})
			(void)context_.files.remove(EventPosition::path_of(socket));
	return {};
}

void Logs::stop()
{
	if (scanner_)
		scanner_->stop();
}

// The subscription is separate from that of Status, so formatting records does not delay the counters.
void Logs::watch_flows()
{
	poller_ = std::make_unique<PollerClient>(poller_socket_of(context_.config));
	proxy_ = std::make_unique<PollerClient>(proxy_socket_of(context_.config));
	traffic_->samples_since_ns = std::chrono::nanoseconds(SystemClock().now().time_since_epoch()).count();
	if (router_->wants(topic::ipfix_flows)) {
		traffic_->meter.restore(context_.files.read(meter_path()).value_or(""));
		scanner_.emplace().start(
			std::chrono::seconds(context_.config.of<LogsConfig>().active_timeout_s),
			[this] { scan_flows(); });
	}
	const auto take = [this](const v1::EventBatch &batch) {
		lost_event_count_ += batch.lost();
		if (batch.lost() > 0)
			loss_warning_until_ = context_.clock.now() + logs::Output::loss_warning_time;
		traffic_->on_batch(batch);
	};
	poller_->watch_batches(take);
	proxy_->watch_batches(take);
}

void Logs::scan_flows()
{
	if (!poller_->status()) // Unlike the list, this call has a timeout.
		return;
	const std::chrono::seconds timeout(context_.config.of<LogsConfig>().active_timeout_s);
	traffic_->meter.begin_scan();
	const auto take = [&](const v1::Flow &flow) {
		traffic_->on_open_flow(flow, timeout);
		return !context_.startup.is_stopping;
	};
	Result<> listed = poller_->list_flows({}, take);
	if (listed && proxy_->status())
		listed = proxy_->list_flows({}, take);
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

void Logs::watch_requests(api::Routes &routes, api::ServerOptions &options,
			  const api::Authenticate &authenticate)
{
	if (router_->wants(topic::admin))
		log_admin_requests(*router_, routes, options, authenticate);
}

} // namespace neuwerk::daemon
