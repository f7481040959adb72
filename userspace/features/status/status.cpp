// Publishes the poller's events, and subscribes the counters, the findings and the API's event stream.
#include "features/status/status.h"

#include "features/status/poller_with_proxy.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "features/blocklist/blocklist.h"
#include "controller/component/metrics_page.h"
#include "controller/component/registry.h"
#include "controller/config/proxy_socket.h"
#include "controller/diagnosis/metrics.h"
#include "controller/host/gateway_probe.h"
#include "controller/host/host.h"
#include "controller/host/netlink.h"
#include "controller/supervision/standing_poller.h"
#include "features/dns/dns.h"
#include "controller/sets/named/named_sets.h"
#include "store/records/records.h"
#include "features/status/cluster_info_routes.h"
#include "features/status/member_config.h"
#include "features/status/node_route.h"
#include "features/status/support_archive.h"
#include "telemetry/events/traffic_events.h"
#include "controller/supervision/backlog_reader.h"

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t dumped_flow_limit_count = 1000;

std::int64_t data_port_lease_expiry_s(const Config &config)
{
	std::vector<std::string> interfaces;
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		interfaces.push_back(port.interface);
	return read_lease_expiry_s(interfaces, unix_ms() / 1000);
}

v1::Event event_of_query(const telemetry::DeniedQuery &denial, std::int64_t now_ms)
{
	v1::Event event;
	event.set_kind(denial.is_audited ? "dns_audited" : "dns_denied");
	event.set_time(format_time(now_ms));
	event.set_generation(denial.generation);
	event.set_group(NW_NO_GROUP);
	event.set_rule(NW_NO_RULE);
	event.set_group_name(std::string(denial.group));
	event.set_rule_name(std::string(denial.rule));
	event.set_source_address(format_address(denial.client));
	event.set_hostname(denial.name.empty() ? "." : std::string(denial.name));
	return event;
}

} // namespace

Status::Status(Context &context, PolicyComponent &policy, ClusterNode &cluster, FabricNode &fabric,
	       LeaderlessNode &leaderless, Blocklist &blocklist, Dns &dns, NamedSets &sets)
    : context_(context), policy_(policy), cluster_(cluster), fabric_(fabric), leaderless_(leaderless),
      blocklist_(blocklist), dns_(dns), sets_(sets),
      poller_(std::make_unique<PollerClient>(poller_socket_of(context.config))),
      with_proxy_(std::make_unique<PollerWithProxy>(*poller_, proxy_socket_of(context.config))),
      monitor_(monitor_dependencies()),
      reports_(
	      {monitor_, observer_, context.clock,
	       [this] { return support_archive(context_, cluster_, observer_->finding_count().value_or(0)); },
	       &dns, [&context] { return data_port_lease_expiry_s(context.config); },
	       std::bind_front(&sets::SelectorSets::workload_of, &sets.selectors())}),
      traffic_(context, monitor_, dns),
      decoder_(context.events, [&policy](auto &event) { name_event(event, policy.generations()); })
{
	subscribe();
}

Status::~Status()
{
	poller_.reset(); // Its thread uses later members.
}

NodeMonitor::Dependencies Status::monitor_dependencies()
{
	const auto component_metrics = [this] {
		MetricsPage page;
		context_.registry.each(&Component::add_metrics, page);
		return page.text();
	};
	return {.loop = context_.loop,
		.control = policy_.controller(),
		.enforcer = context_.enforcer,
		.generations = policy_.generations(),
		.poller = *with_proxy_,
		.events = events_,
		.read_port_states = [this] { return facts_of(context_.config.dataplane); },
		.poller_restarts = [this] { return context_.poller.supervisor.restart_count(); },
		.add_numbers = [this](Numbers &numbers) { add_numbers(numbers); },
		.cluster = [this] { return cluster_.cluster_health(); },
		.policy_counts = [this] { return policy_.policies().counts(); },
		.storage = [this] { return storage_health(); },
		.routes = probed_routes(),
		.has_ports = !context_.config.dataplane.ports.empty(),
		.add_checks =
			[this](Checks &checks) { context_.registry.each(&Component::add_checks, checks); },
		.more_metrics = component_metrics,
		.block_of = std::bind_front(&Status::block_of, this)};
}

Result<> Status::start(Phase phase)
{
	if (phase == Phase::enforce) {
		decoder_.start(!context_.config.dataplane.ports.empty());
		for (const auto &socket :
		     {poller_socket_of(context_.config), proxy_socket_of(context_.config)})
			backlog_readers_.push_back(read_backlog(socket, context_.events, context_.files));
	}
	if (phase == Phase::records)
		open_findings();
	if (phase != Phase::serve)
		return {};
	if (!context_.config.dataplane.ports.empty())
		read_live_events();
	traffic_.start();
	collector_->start();
	return {};
}

void Status::open_findings()
{
	const auto policy_of = [this](std::uint32_t generation) {
		PolicyOrigin origin = policy_.generations().origin(generation);
		return std::tuple(origin.revision, std::move(origin.policy_id),
				  origin.since_ms == 0 ? "" : format_time(origin.since_ms));
	};
	observer_ = observe::Observer::open(
		{.directory = context_.config.paths.state,
		 .node_id = cluster_.node_id(),
		 .now_ms = unix_ms,
		 .policy_of = policy_of,
		 .name_for = std::bind_front(&Dns::name_for, &dns_),
		 .workload_of = std::bind_front(&sets::SelectorSets::workload_of, &sets_.selectors()),
		 .hint_for = std::bind_front(&Dns::hint_for, &dns_)});
	cluster_.follow_setting(records::key::performance_mode,
				[this](const auto &value) { observer_->record_findings(value != "0"); });
	collector_.emplace(FindingCollector::Dependencies{*observer_, context_.enforcer, decoder_, *poller_,
							  context_.events, &traffic_});
}

void Status::drain()
{
	monitor_.drain();
}

void Status::stop()
{
	if (collector_)
		collector_->stop();
	backlog_readers_.clear();     // Later events stay in the backlogs for the next neuwerkd.
	decoder_.end_denial_round(0); // publishes the denials that were waiting for another round
}

void Status::add_routes(api::Routes &routes, api::Services &services)
{
	api::add_status_routes(routes, services, reports_);
	add_node_route(routes, context_.config);
	add_traffic_routes(routes, services, traffic_);
	api::add_cluster_info_routes(routes, services, fabric_.has_any() ? &fabric_ : nullptr, &leaderless_);
	add_member_config_route(routes, services, context_.config, fabric_.links());
}

void Status::add_support_files(std::vector<SupportFile> &files)
{
	const auto add = [&](std::string_view name, std::function<Result<std::string>()> read) {
		files.push_back({text("system/http/", name), std::move(read)});
	};
	add("metrics.prom", [this] { return monitor_.answer_http("/metrics").body; });
	add("ready.json", [this, is_ready = false]() mutable { return reports_.readiness(false, is_ready); });
	add("status.json", [this] { return reports_.node_status(); });
	add("stats.json", [this] { return reports_.stats(); });
	add("counters.json", [this] { return reports_.counters(); });
	add("nat.json", [this] { return reports_.nat(); });
	add("flows.json", [this] { return reports_.flows({.limit = dumped_flow_limit_count}); });
}

void Status::read_live_events()
{
	const auto wanted_events = [this] {
		return events_.is_read() || observer_->is_tapped() ? dataplane::FlowEvents::each
								   : dataplane::FlowEvents::counted;
	};
	const auto publish = [this](dataplane::TrafficEvent event, std::uint64_t count) {
		context_.events.publish([&] {
			name_event(event, policy_.generations());
			return telemetry::LiveTraffic{event, count};
		});
	};
	poller_->watch(wanted_events, publish, [tables = sets_.tables()](const Address &destination) {
		return tables.is_watched(destination);
	});
}

void Status::subscribe()
{
	telemetry::EventFeed &events = context_.events;
	const auto is_serving = [this] { return context_.startup.is_serving.load(); };
	const auto needs_answers = [this] {
		return context_.startup.is_serving && traffic_.queries.is_watched;
	};
	const auto has_reader = [this] { return events_.is_read(); };
	subscriptions_.push_back(
		events.subscribe<telemetry::LiveTraffic>("flow counters", [this](const auto &live) {
			monitor_.on_event(live.event, live.count);
			tally_.on_event(live.event, live.count);
		}));
	subscriptions_.push_back(events.subscribe<telemetry::DeniedQuery>(
		"findings", [this](const auto &denial) { add_finding(denial); }, is_serving));
	subscriptions_.push_back(events.subscribe<telemetry::AnsweredQuery>(
		"findings", [this](const auto &query) { add_answer(query); }, needs_answers));
	subscriptions_.push_back(events.subscribe<telemetry::LiveTraffic>(
		"event stream", [this](const auto &live) { stream(live.event); }, has_reader));
	subscriptions_.push_back(events.subscribe<telemetry::DeniedQuery>(
		"event stream",
		[this](const auto &denial) { events_.publish(event_of_query(denial, context_.now_ms())); },
		has_reader));
}

void Status::stream(const dataplane::TrafficEvent &event)
{
	v1::Event message = to_message(event);
	message.set_hostname(dns_.name_for(event).text);
	events_.publish(message);
}

void Status::set_proxy_admission(v1::AdmissionStatus status)
{
	with_proxy_->set_proxy(std::move(status));
}

void Status::add_finding(const telemetry::DeniedQuery &denial)
{
	observer_->on_name_denied({denial.name, denial.group, denial.rule, denial.client, denial.type,
				   denial.generation, denial.is_audited, denial.server_port});
}

void Status::add_answer(const telemetry::AnsweredQuery &query)
{
	observer_->on_answer({query.origin.empty() ? query.name : query.origin, query.group, query.rule,
			      query.client, query.type, query.generation, query.is_audited},
			     query.addresses);
}

std::optional<Restriction> Status::block_of(const model::Packet &packet) const
{
	const auto is_exempt = [&](const Address &address) {
		return std::ranges::any_of(blocklist_.exemptions(), [&](const Exemption &each) {
			return each.network.contains(address);
		});
	};
	std::optional<Restriction> narrowest;
	std::uint8_t length = 0;
	for (const Restriction &block : blocklist_.active_blocks()) {
		const Network network = parse_network(block.subject).value();
		for (const Address &address : {packet.source, packet.destination})
			if (network.length > length && network.contains(address) && !is_exempt(address)) {
				narrowest = block;
				length = network.length;
			}
	}
	for (const Address &address : {packet.source, packet.destination})
		if (auto block = narrowest ? std::nullopt : blocklist_.block_of_host(address);
		    block && !is_exempt(address)) {
			block->reason += text(block->reason.empty() ? "" : "; ", format_address(address),
					      " has the same MAC address");
			return block;
		}
	return narrowest;
}

void Status::add_metrics(MetricsPage &page) const
{
	if (context_.startup.is_serving)
		traffic_.add_metrics(page);
}

void Status::add_numbers(Numbers &numbers) const
{
	numbers.dhcp_lease_expiry_s = data_port_lease_expiry_s(context_.config);
	if (!context_.startup.is_serving)
		return;
	cluster_.add_numbers(numbers);
	numbers.audit = {.findings = observer_->finding_count().value_or(0),
			 .lost = observer_->lost_count(),
			 .uncounted = collector_->uncounted_packets(),
			 .transactions = observer_->transaction_count()};
	numbers.tally = tally_.snapshot();
}

StorageHealth Status::storage_health() const
{
	StorageHealth health = cluster_.storage_health();
	if (const std::string audit = health.is_open ? observer_->missing() : ""; !audit.empty())
		health.pending_tasks += text(health.pending_tasks.empty() ? "" : "; ", "audit: ", audit);
	return health;
}

} // namespace neuwerk::daemon
