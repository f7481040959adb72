// Starts and stops the parts of the DNS component, and carries the grants into each new policy.
#include "features/dns/dns.h"

#include "path/grant.h"
#include "controller/sets/addresses/address_sets.h"
#include "base/text.h"
#include "controller/component/metrics_page.h"
#include "controller/config/section.h"
#include "controller/policy/policy_component.h"
#include "controller/supervision/notify.h"
#include "features/dns/views.h"
#include "controller/modes/fabric/fabric_node.h"
#include "telemetry/events/traffic_events.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr Duration address_period = std::chrono::milliseconds(500);

} // namespace

const ConfigSection Dns::config_section{dns_keys, [](const Config &config) {
						return names::check_upstream_ca(config.of<DnsConfig>().proxy);
					}};

Dns::Dns(Context &context, PolicyComponent &policy, AddressSets &sets, NamedSets &named_sets,
	 FabricNode &fabric)
    : context_(context), policy_(policy), sets_(sets), named_sets_(named_sets), fabric_(fabric),
      config_(context.config.of<DnsConfig>()),
      sharing_(fabric.links(), config_.fabric, context.config.gossip.zone), zone_(context, fabric),
      server_(context.config)
{
	if (!is_on())
		return;
	remember_answers();
	// The expired names of a denied destination are resolved again.
	subscriptions_.push_back(
		context.events.subscribe<telemetry::DeniedPackets>("dns refresh", [this](const auto &denied) {
			if (grants_ && denied.last.verdict != NW_VERDICT_dropped_blocked)
				grants_->on_denied_packet(denied.last.packet.destination);
		}));
}

Result<> Dns::start(Phase phase)
{
	if (phase == Phase::restore)
		restore();
	if (phase == Phase::enforce && is_on()) {
		const bool is_watched = address_watch_
						.start(context_.loop, HostWatch::links_and_addresses, {},
						       [this] { follow_addresses(); })
						.has_value();
		follow_addresses();
		prefetch_->start();
		context_.loop.every(address_period, [this, is_watched] {
			if (!is_watched || needs_retry_)
				follow_addresses();
		});
	}
	return {};
}

void Dns::restore()
{
	const dataplane::SharedMemory memory = context_.enforcer.shared_memory();
	grants_.emplace(names::Grants::Options{
		context_.clock, memory.grants, memory.hash_seed, config_.idle_s, config_.refresh_s,
		config_.sweep_period_s,
		[memory](const names::RemoteFilter &is_wanted) { return open_contacts(memory, is_wanted); }});
	zone_.restore(*grants_);
	if (is_on())
		prefetch_.emplace(context_, named_sets_, *grants_, server_);
	if (is_on())
		maintenance_.emplace(context_, *grants_, sharing_, zone_, server_).restore();
	else if (!context_.notify.take_sockets().empty())
		context_.notify.keep_sockets({});
	// This cannot fail, because no policy is published yet.
	(void)policy_.controller().resolvers_changed(read_dns_addresses(context_.config).resolvers);
}

void Dns::follow_addresses()
{
	DnsAddresses addresses = read_dns_addresses(context_.config);
	server_.listen(addresses.listeners, [this] {
		return names::Service::Dependencies{
			config_.proxy,
			*grants_,
			context_.events,
			[this] { maintenance_->flush_updates(); },
			context_.notify.take_sockets(),
			[this](const std::vector<int> &sockets) { context_.notify.keep_sockets(sockets); },
			std::bind_front(&NamePrefetch::on_answer, &*prefetch_),
			&zone_};
	});
	const bool is_maintained = maintenance_->start();
	const Result<> changed = policy_.controller().resolvers_changed(std::move(addresses.resolvers));
	context_.startup.pending.report("dns", changed);
	needs_retry_ = !is_maintained || !changed || !server_.listeners();
}

void Dns::stop()
{
	if (prefetch_)
		prefetch_->stop();
	server_.stop();
	zone_.stop();
	if (maintenance_)
		maintenance_->stop();
}

Result<> Dns::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate)
{
	if (!grants_)
		return activate();
	if (!swap.policy) {
		names::GrantPolicy same = *grants_->policy();
		same.generation = swap.generation;
		return grants_->swap_policy(std::move(same), activate);
	}
	std::array<std::vector<Network>, 2> closed;
	for (const bool allows_private : {false, true}) {
		closed[allows_private] =
			names::protected_networks(swap.compile_context.internal, allows_private);
		std::ranges::copy(config_.protected_networks, std::back_inserter(closed[allows_private]));
	}
	const bool has_strict_rules = policy::has_rule(
		*swap.policy, [](const model::Rule &rule) { return rule.strict_dns_binding; });
	Result<> swapped = grants_->swap_policy(
		{names::NameRules(*swap.policy, {swap.compile_context.internal, config_.site_resolvers,
						 sets_.file().tables(), config_.resolvers.private_domains}),
		 closed[config_.allows_private_answers], swap.generation,
		 (has_strict_rules && config_.resolvers.checks_server_names) ||
			 policy::has_rule(*swap.policy, policy::has_tls),
		 context_.config.dataplane.ipv6, config_.proxy.domains, closed},
		activate);
	if (swapped && prefetch_)
		prefetch_->set_policy(*swap.policy, grants_->policy()->rules);
	return swapped;
}

void Dns::resolve(const names::Question &question, const Address &client, const DnsServer::Resolved &done,
		  names::ProxiedServer server)
{
	if (server.port == NW_PORT_HTTPS && !config_.resolvers.closed_doh.empty())
		server.is_address_optional = false; // It may be that of a closed resolver.
	server_.resolve(question, client, done, server);
}

std::vector<Endpoint> Dns::listeners() const
{
	return read_dns_addresses(context_.config).listeners;
}

void Dns::export_grants(const Address &address, std::string &out) const
{
	if (grants_ && is_on())
		grants_->for_each(
			[&](const names::Grant &grant) {
				names::encode(grant.shifted(-grants_->now_s()), out);
			},
			address);
}

void Dns::import_grants(std::string_view encoded)
{
	if (!grants_ || !is_on() || encoded.empty())
		return;
	std::vector<names::Grant> received = names::decode_all(encoded, grants_->now_s());
	for (names::Grant &grant : received)
		grant.used_s = grants_->now_s(); // Its flow is about to arrive, so it is evicted last.
	grants_->adopt(std::move(received), GrantSharing::policy_timeout);
}

void Dns::add_routes(std::vector<api::Route> &routes, api::Services &)
{
	add_dns_routes(routes, *this, sets_, context_.now_ms);
}

void Dns::add_checks(Checks &checks) const
{
	Check check{"dns_allowlist", true, "no DNS proxy: dns.upstreams is not set"};
	const auto active = active_rules();
	if (!is_on()) {
		check.is_warning = active && !context_.config.dataplane.ports.empty() &&
				   active->rules.has_hostname_rules();
		if (check.is_warning)
			check.detail += ", so hostname rules open no addresses on this node";
	} else if (const auto listeners = server_.listeners()) {
		check.detail = "serving " + *listeners;
		check.ok = !active || !zone_.is_joining();
		if (!check.ok)
			check.detail += "; fetching the grants of the other gateways";
		for (const std::string &warning : maintenance_->warnings()) {
			check.is_warning = true;
			check.detail += "; " + warning;
		}
	} else {
		check.ok = false;
		check.detail = listeners.error().what;
	}
	if (check.ok && prefetch_)
		prefetch_->add_to(check);
	set_check(checks, std::move(check));
}

void Dns::add_metrics(MetricsPage &page) const
{
	const names::Counts now = counts();
	add_dns_metrics(page, now, grants_ ? grants_->counts() : names::Grants::Counts());
	if (prefetch_)
		prefetch_->add_metrics(page);
	if (!context_.startup.is_serving || !fabric_.has_any())
		return;
	page.counter("dns_shared_grants_refused_total", sharing_.refused_count(),
		     "Batches of grants without an accepted signer");
	add_zone_metrics(page, now.zone_waits, zone_);
}

} // namespace neuwerk::daemon
