// The proxy's start and end, and the policy that it follows.
#include "daemon/dns/dns.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "daemon/host/netlink.h"
#include "names/sockets/sockets.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

std::vector<Endpoint> endpoints_of_interfaces(const Config &config)
{
	std::vector<std::string> interfaces;
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		if (port.side != NW_SIDE_OUTSIDE)
			interfaces.push_back(port.interface);
	if (!config.management_interface.empty())
		interfaces.push_back(config.management_interface);
	std::vector<Endpoint> found;
	for (const PortFacts &port : read_facts(interfaces, config.dataplane.ipv6).value_or(Facts())) {
		for (const PortAddress &address : port.addresses)
			found.push_back({address.address, DnsConfig::port});
		for (const PortAddress &address : port.ipv6_addresses)
			if (!address.address.is_link_local())
				found.push_back({address.address, DnsConfig::port});
	}
	return found;
}

std::string boot_id_of(Files &files)
{
	const std::string id = files.read("/proc/sys/kernel/random/boot_id").value_or("unknown");
	return id.substr(0, id.find('\n'));
}

} // namespace

DnsPlaces dns_places_of(const Config &config)
{
	const DnsConfig &dns = config.dns;
	DnsPlaces places{{}, dns.resolvers};
	if (dns.proxy.upstreams.empty())
		return {};
	places.listeners = dns.bind.empty() ? endpoints_of_interfaces(config) : dns.bind;
	const auto own = dns.targets.empty() ? std::vector<std::string>() : cluster::addresses_of_this_host();
	for (const Address &target : dns.targets)
		if (std::ranges::count(own, format_address(target)) != 0)
			places.listeners.push_back({target, DnsConfig::port});
		else
			places.resolvers.forwarded.push_back(target);
	std::ranges::sort(places.listeners, {},
			  [](const Endpoint &each) { return std::pair(each.address, each.port); });
	places.listeners.erase(std::ranges::unique(places.listeners).begin(), places.listeners.end());
	for (const Endpoint &listener : places.listeners)
		if (listener.port == DnsConfig::port)
			places.resolvers.own.push_back(listener.address);
	for (std::size_t index = 0; dns.resolvers.redirects_dns && dns.proxy.default_upstreams() >> index & 1;
	     index++)
		places.resolvers.not_redirected.push_back(dns.proxy.upstreams[index].endpoint.address);
	return places;
}

Dns::Dns(Parts parts)
    : parts_(std::move(parts)), config_(parts_.config.dns),
      grants_({parts_.clock, parts_.memory.grants, parts_.memory.hash_seed, config_.idle_s, config_.refresh_s,
	       config_.sweep_period_s}),
      journal_({parts_.files, parts_.config.paths.run, parts_.config.paths.state, boot_id_of(parts_.files),
		[this] { return wall_lead_s(); }})
{
	if (is_on())
		restore();
	else if (!parts_.take_sockets().empty())
		parts_.keep_sockets({});
}

Dns::~Dns()
{
	stop();
}

Result<> Dns::carry_over(const model::Policy *policy, const policy::Surroundings &surroundings,
			 std::uint32_t generation, const std::function<Result<>()> &flip)
{
	if (!policy) {
		names::Terms terms = *grants_.terms();
		terms.generation = generation;
		return grants_.carry_over(std::move(terms), flip);
	}
	std::array<std::vector<Network>, 2> closed;
	for (const bool allows_private : {false, true}) {
		closed[allows_private] = names::protected_networks(surroundings.internal, allows_private);
		std::ranges::copy(config_.protected_networks, std::back_inserter(closed[allows_private]));
	}
	const bool has_strict_rules =
		policy::has_rule(*policy, [](const model::Rule &rule) { return rule.strict_dns_binding; });
	return grants_.carry_over({names::NameRules(*policy, {surroundings.internal, config_.site_resolvers}),
				   closed[config_.allows_private_answers], generation,
				   has_strict_rules && config_.resolvers.checks_server_names,
				   parts_.config.dataplane.ipv6, config_.proxy.domains, closed},
				  flip);
}

void Dns::listen(const std::vector<Endpoint> &endpoints)
{
	const std::lock_guard lock(service_mutex_);
	if (!is_on() || has_stopped_)
		return;
	Result<> outcome;
	if (!service_)
		outcome = names::Service::start({config_.proxy, grants_, parts_.on_denial,
						 [this] { take_news(); }, parts_.take_sockets(),
						 parts_.keep_sockets})
				  .map([this](std::unique_ptr<names::Service> started) {
					  service_ = std::move(started);
				  });
	outcome = outcome.and_then([&] { return service_->listen(endpoints); });
	if (outcome && endpoints.empty())
		outcome = fail(ErrorKind::unavailable,
			       "no inside port and no management interface has an address");
	if (config_.resolvers.redirects_dns && !parts_.config.dataplane.ports.empty())
		(redirect_ ? *redirect_ : redirect_.emplace(parts_.config)).set_listeners(endpoints);
	std::string listeners;
	for (const Endpoint &endpoint : endpoints)
		listeners += text(listeners.empty() ? "" : ", ", format_endpoint(endpoint));
	const std::string fault = outcome ? "" : outcome.error().what;
	const bool is_news = fault != listener_fault_ || listeners != listeners_;
	listeners_ = listeners;
	listener_fault_ = fault;
	if (is_news)
		outcome ? log::info("dns: serving " + listeners) : log::error("dns: " + fault);
	// Not before a policy has judged the grants of before: they would be missing in what it saves.
	if (!keeper_.joinable() && grants_.terms()) {
		note(journal_.save(grants_, false));
		keeper_ = std::jthread([this](const std::stop_token &stop) { keep(stop); });
	}
}

void Dns::share_with(Zone zone)
{
	const std::lock_guard lock(mutex_);
	zone_ = std::move(zone);
	changed_.notify_all();
}

void Dns::stop()
{
	std::unique_lock lock(service_mutex_);
	has_stopped_ = true;
	auto service = std::move(service_);
	lock.unlock();
	service.reset();
	keeper_ = {};
	lock.lock();
	redirect_.reset();
}

} // namespace neuwerk::daemon
