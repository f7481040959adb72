// Connects the proxy with the policy, the interception CA, the DNS proxy and the findings.
#include "features/service_plane/service_plane.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/resolver/resolver.h"
#include "base/text.h"
#include "controller/config/proxy_socket.h"
#include "controller/modes/fabric/fabric_node.h"
#include "features/blocklist/blocklist.h"
#include "features/dns/dns.h"
#include "policy/inspection/reason.h"
#include "features/injection/injection.h"
#include "features/interception_ca/interception_ca.h"
#include "features/service_plane/proxy_config.h"
#include "features/service_plane/proxy_metrics.h"
#include "features/service_plane/proxy_runner.h"
#include "features/service_plane/upstream_reader.h"
#include "features/status/status.h"
#include "telemetry/events/traffic_events.h"

#include <csignal>
#include <numeric>

#include <netinet/in.h>

namespace neuwerk::daemon {

namespace {

constexpr Duration proxy_start_timeout = std::chrono::seconds(5); // A policy write waits this long.
constexpr Duration proxy_stop_step = std::chrono::milliseconds(20);
constexpr Duration host_change_pause = std::chrono::milliseconds(250);
constexpr int proxy_stop_step_count = 250;

v1::ProxyAnswer answer_of(std::uint64_t id, const Result<names::Probe> &result)
{
	v1::ProxyAnswer answer;
	answer.set_id(id);
	if (!result) {
		answer.set_error(result.error().what);
	} else if (!result->policy) {
		answer.set_error(result->why);
	} else if (!result->is_allowed()) {
		answer.set_is_denied(result->reason != names::Reason::rate_limited &&
				     result->reason != names::Reason::parse_error);
		answer.set_error(printable(result->explanation()));
		const model::Decider denier{result->verdict.group, result->verdict.rule};
		answer.mutable_denier()->set_group(denier.group_word());
		answer.mutable_denier()->set_rule(denier.rule_word());
	} else if (result->addresses.empty()) {
		answer.set_is_allowed(true);
		answer.set_error(printable(text("the name has no address: ", result->response,
						result->why.empty() ? "" : ", ", result->why)));
	} else {
		for (const Address &address : result->addresses)
			answer.add_addresses(format_address(address));
	}
	return answer;
}

v1::ProxyBlocks blocks_of(std::span<const Blocklist::Entry> entries)
{
	v1::ProxyBlocks blocks;
	for (const auto &[network, until] : entries) {
		v1::ProxyBlock &block = *blocks.add_blocks();
		block.set_network(format_network(network));
		block.set_until_ns(std::chrono::nanoseconds(until.time_since_epoch()).count());
	}
	return blocks;
}

} // namespace

const ConfigSection ServicePlane::config_section{proxy_keys, check_proxy};

ServicePlane::ServicePlane(Context &context, PolicyComponent &policy, InterceptionCa &ca, Dns &dns,
			   Status &status, Blocklist &blocklist, FabricNode &fabric, InjectedSecrets &secrets)
    : context_(context), policy_(policy), ca_(ca), dns_(dns), status_(status), blocklist_(blocklist)
{
	upstream_ = std::make_unique<UpstreamReader>(UpstreamReader::Dependencies{
		context.config.of<ProxyConfig>(), context.clock,
		std::bind_front(&FabricNode::secret, &fabric),
		std::bind_front(&resolver::Resolver::addresses_of,
				resolver::Resolver{.stop = lookup_stop_.get_token()})});
	// The client has a cached answer or another resolver. With a grant, its next attempt reaches the
	// proxy.
	subscriptions_.push_back(context.events.subscribe<telemetry::LiveTraffic>(
		"HTTP rules",
		[this](const auto &live) {
			if (const Address &client = live.event.packet.source;
			    guarded_rules_.lacked_grant(live.event))
				dns_.resolve({live.event.server_name, client.is_ipv4()}, client,
					     [](const auto &) {});
		},
		[this] { return intercepts_.load(); }));
	ca.on_change([this](const SigningMaterial &material) {
		v1::ProxySigner signer;
		signer.set_chain_pem(material.chain_pem);
		signer.set_key_pem(material.key_pem);
		if (runner_)
			runner_->set_signer(std::move(signer));
	});
	secrets.on_change([this](const v1::InjectedSecrets &current) {
		if (runner_)
			runner_->set_secrets(current);
	});
	policy.policies().warn_after_writes([this, &secrets] {
		std::vector<std::string> warnings{fault(), ca_problem(), injection_problem()};
		std::erase(warnings, "");
		std::ranges::move(secrets.problems(), std::back_inserter(warnings));
		return warnings;
	});
}

ServicePlane::~ServicePlane() = default;

Result<> ServicePlane::start(Phase phase)
{
	const Config &config = context_.config;
	if (phase == Phase::enforce && runner_) // The DNS proxy can now answer the queries that have waited.
		runner_->begin_watching();
	if (phase == Phase::connect && runner_)
		follow_upstream();
	if (phase != Phase::restore || config.dataplane.ports.empty())
		return {};
	const auto &proxy = config.of<ProxyConfig>();
	auto steering = steering::Steering::open(helper::pins_of(config.paths.bpffs), proxy.http_ports,
						 proxy.answers_forbidden);
	if (!steering) {
		start_fault_ = steering.error().what;
		return {};
	}
	runner_ = std::make_unique<ProxyRunner>(
		ProxyRunner::Dependencies{config, context_.clock, [this] { return dns_.listeners(); },
					  std::bind_front(&ServicePlane::on_batch, this),
					  std::bind_front(&ServicePlane::on_reset, this),
					  std::bind_front(&Status::set_proxy_admission, &status_),
					  context_.events.has_subscriber<telemetry::ProxiedRequest>()},
		std::move(*steering));
	blocklist_.on_change([this](std::span<const Blocklist::Entry> entries) {
		runner_->set_blocks(blocks_of(entries));
	});
	require(runner_->state().is_needed);
	constexpr std::uint32_t groups =
		HostWatch::links_and_addresses | HostWatch::routes | HostWatch::rules;
	(void)host_watch_.start(context_.loop, groups, host_change_pause,
				[this] { runner_->on_host_change(); });
	return {};
}

void ServicePlane::follow_upstream()
{
	const auto &proxy = context_.config.of<ProxyConfig>();
	if (proxy.upstream_ca.empty() && proxy.upstream.host_cas.empty() &&
	    proxy.upstream.parent.address.host.empty())
		return runner_->set_upstream({});
	upstream_thread_.emplace().start(UpstreamReader::read_period,
					 [this] { runner_->set_upstream(upstream_->read()); });
}

void ServicePlane::stop()
{
	lookup_stop_.request_stop();
	upstream_thread_.reset();
	if (runner_)
		runner_->stop();
}

void ServicePlane::require(bool is_needed_by_policy)
{
	const bool is_needed = is_needed_by_policy || context_.config.of<ProxyConfig>().port != 0;
	const bool was_needed = is_needed_.exchange(is_needed);
	if (!runner_)
		return;
	runner_->require(is_needed);
	if (is_needed && !was_needed)
		(void)helper::call(helper::LimitTimeWait{});
}

// A committed policy is enforced even if the proxy does not start. Its connections are then reset.
Result<> ServicePlane::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate)
{
	if (!swap.policy)
		return activate();
	const ProxyUse use = proxy_use_of(*swap.policy);
	const bool was_needed = is_needed_;
	if (use.needs_proxy && !was_needed) {
		require(true);
		if (runner_ && context_.startup.is_serving)
			runner_->await_serving(proxy_start_timeout);
	}
	Result<> activated = activate();
	require(activated ? use.needs_proxy : was_needed);
	if (activated) {
		intercepts_ = use.intercepts;
		injects_ = std::ranges::count(swap.policy->injections, false,
					      &model::InjectionRule::is_disabled) != 0;
		guarded_rules_.follow(*swap.policy);
	}
	return activated;
}

template <typename Event>
void ServicePlane::publish(dataplane::TrafficEvent event)
{
	context_.events.publish([&] {
		name_event(event, policy_.generations());
		return Event{event};
	});
}

// XDP counts no packet of a connection on the explicit port, so the event of its denial is also its count.
void ServicePlane::on_event(dataplane::TrafficEvent event)
{
	using telemetry::DenialRecord;
	name_event(event, policy_.generations());
	context_.events.publish([&] { return telemetry::LiveTraffic{event}; });
	if (event.kind != NW_EVENT_denied && event.kind != NW_EVENT_audited)
		return;
	context_.events.publish([&] { return telemetry::DeniedPackets{event, 1}; });
	context_.events.publish([&] { return DenialRecord{DenialRecord::Kind::sample, event}; });
}

void ServicePlane::on_batch(v1::ProxyBatch &batch)
{
	for (const v1::ProxyQuery &query : batch.queries())
		resolve(query);
	for (const v1::ProxyRequest &request : batch.requests()) {
		dataplane::TrafficEvent rule{
			.generation = request.generation(), .group = request.group(), .rule = request.rule()};
		name_event(rule, policy_.generations());
		context_.events.publish([&] {
			return telemetry::ProxiedRequest{request, rule.group_name, rule.rule_name};
		});
	}
	if (!context_.startup.is_serving)
		return;
	for (const v1::Event &message : batch.events())
		on_event(dataplane::from_message(message));
	for (const v1::Event &message : batch.watched())
		publish<telemetry::WatchedConnection>(dataplane::from_message(message));
	for (const v1::ProxyContact &contact : batch.contacts())
		context_.events.publish([&] {
			return telemetry::ProxiedContact{parse_address(contact.client()).value_or(Address()),
							 parse_address(contact.server()).value_or(Address())};
		});
	for (const v1::ProxyHits &hits : batch.hits()) {
		dataplane::TrafficEvent rule{
			.generation = hits.generation(), .group = hits.group(), .rule = hits.rule()};
		context_.events.publish([&] {
			name_event(rule, policy_.generations());
			return telemetry::ProxiedConnections{rule.group_name, rule.rule_name, hits.count()};
		});
	}
}

void ServicePlane::on_reset(const Endpoint &client, const Endpoint &destination)
{
	reset_count_++;
	if (!context_.startup.is_serving)
		return;
	const inspection::ReasonRow &reason = inspection::row_of(inspection::Reason::no_proxy);
	publish<telemetry::LiveTraffic>({.kind = NW_EVENT_tls_denied,
					 .verdict = NW_VERDICT_dropped_no_proxy,
					 .generation = context_.enforcer.generation(),
					 .group = NW_NO_GROUP,
					 .rule = NW_NO_RULE,
					 .packet = {.source = client.address,
						    .destination = destination.address,
						    .protocol = IPPROTO_TCP,
						    .source_port = client.port,
						    .destination_port = destination.port,
						    .icmp_type = 0},
					 .time_ms = unix_ms(),
					 .reason = std::string(reason.name),
					 .detail = std::string(reason.why),
					 .has_short_time = true});
}

// The policy evaluates a connection within one address family, so only the client's is resolved.
void ServicePlane::resolve(const v1::ProxyQuery &query)
{
	const Address client = parse_address(query.client()).value_or(Address());
	dns_.resolve({query.name(), client.is_ipv4()}, client,
		     [this, id = query.id()](const Result<names::Probe> &result) {
			     runner_->answer(answer_of(id, result));
		     },
		     {static_cast<std::uint16_t>(query.port()), query.is_address_optional()});
}

std::string ServicePlane::fault() const
{
	const std::string cause = !is_needed_ ? "" : runner_ ? runner_->state().fault : start_fault_;
	return cause.empty() ? ""
			     : "the proxy is not serving, so the connections that need it fail: " + cause;
}

std::string ServicePlane::ca_problem() const
{
	if (!intercepts_)
		return "";
	if (const auto material = ca_.material(); material && material->chain_pem.empty())
		return "a rule intercepts, but there is no valid interception CA, so its connections are "
		       "reset";
	const std::string refusal = runner_ ? runner_->state().ca_fault : "";
	return refusal.empty() ? "" : "the proxy cannot use the interception CA: " + refusal;
}

std::string ServicePlane::injection_problem() const
{
	if (!injects_ || context_.config.of<ProxyConfig>().verifies_upstream)
		return "";
	return "with tls_intercept.upstream_verify: insecure, no secret is injected, and requests with a "
	       "placeholder "
	       "are refused";
}

// A missing CA affects every node alike, so it must not take them all out of a load balancer.
void ServicePlane::add_checks(Checks &checks) const
{
	Check check{"service_plane", true, fault()};
	check.ok = check.detail.empty();
	if (check.ok)
		check.detail = ca_problem();
	if (check.detail.empty())
		check.detail = injection_problem();
	if (check.detail.empty())
		check.detail = upstream_->problem();
	check.is_warning = check.ok && !check.detail.empty();
	if (check.detail.empty())
		check.detail = is_needed_ && runner_
				       ? text("the proxy has ", runner_->state().status.open_connections(),
					      " open connections")
				       : "the proxy is not needed";
	set_check(checks, std::move(check));
}

ServicePlane::Activity ServicePlane::activity() const
{
	const v1::ProxyStatus status = runner_ ? runner_->state().status : v1::ProxyStatus();
	return {status.open_connections(),
		std::accumulate(status.refusals().begin(), status.refusals().end(),
				status.intercepted() + status.relayed() + status.plain_http())};
}

Result<std::uint64_t> ServicePlane::count_open_connections() const
{
	if (!proxy_process_of(context_.config).lock_is_held())
		return 0;
	return ProxyClient(proxy_socket_of(context_.config))
		.status()
		.transform(&v1::ProxyStatus::open_connections);
}

void ServicePlane::add_metrics(MetricsPage &page) const
{
	const ProxyRunner::State state = runner_ ? runner_->state() : ProxyRunner::State();
	add_proxy_metrics(page, state.status, {state.fault.empty(), state.restart_count, reset_count_});
}

Result<> uninstall_service_plane(const Config &config)
{
	PollerProcess process = proxy_process_of(config);
	for (int i = 0; i < proxy_stop_step_count && process.lock_is_held(); i++) {
		if (const auto pid = process.holder()) // A proxy that is still starting has none yet.
			process.signal(*pid, i < proxy_stop_step_count / 2 ? SIGTERM : SIGKILL);
		std::this_thread::sleep_for(proxy_stop_step);
	}
	if (process.lock_is_held())
		return fail(ErrorKind::unavailable, "the proxy is still running: stop neuwerk-proxy first");
	return steering::uninstall(config.paths.bpffs);
}

} // namespace neuwerk::daemon
