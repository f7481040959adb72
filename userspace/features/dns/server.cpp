// Chooses the addresses of the listeners, and starts and stops the proxy.
#include "features/dns/server.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "controller/host/netlink.h"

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
	for (const DataPortState &port :
	     read_port_states(interfaces, config.dataplane.ipv6).value_or(Facts())) {
		for (const PortAddress &address : port.addresses)
			found.push_back({address.address, DnsConfig::port});
		for (const PortAddress &address : port.ipv6_addresses)
			if (!address.address.is_link_local())
				found.push_back({address.address, DnsConfig::port});
	}
	for (const Address &address : config.of<DnsConfig>().virtual_addresses)
		if (!address.is_link_local())
			found.push_back({address, DnsConfig::port});
	return found;
}

} // namespace

DnsAddresses read_dns_addresses(const Config &config)
{
	const DnsConfig &dns = config.of<DnsConfig>();
	DnsAddresses found{{}, dns.resolvers};
	if (dns.proxy.upstreams.empty())
		return {};
	found.listeners = dns.bind.empty() ? endpoints_of_interfaces(config) : dns.bind;
	const auto own = dns.targets.empty() ? std::vector<std::string>() : cluster::addresses_of_this_host();
	for (const Address &target : dns.targets)
		if (std::ranges::count(own, format_address(target)) != 0)
			found.listeners.push_back({target, DnsConfig::port});
		else
			found.resolvers.forwarded.push_back(target);
	std::ranges::sort(found.listeners, {},
			  [](const Endpoint &each) { return std::pair(each.address, each.port); });
	found.listeners.erase(std::ranges::unique(found.listeners).begin(), found.listeners.end());
	for (const Endpoint &listener : found.listeners)
		if (listener.port == DnsConfig::port)
			found.resolvers.own.push_back(listener.address);
	for (std::size_t index = 0; dns.resolvers.redirects_dns && dns.proxy.default_upstreams() >> index & 1;
	     index++)
		found.resolvers.not_redirected.push_back(dns.proxy.upstreams[index].endpoint.address);
	return found;
}

void DnsServer::listen(const std::vector<Endpoint> &endpoints,
		       const std::function<names::Service::Dependencies()> &dependencies)
{
	const std::lock_guard lock(mutex_);
	if (has_stopped_)
		return;
	Result<> outcome;
	if (!service_)
		outcome = names::Service::start(dependencies())
				  .transform([this](std::unique_ptr<names::Service> started) {
					  service_ = std::move(started);
				  });
	outcome = outcome.and_then([&] { return service_->listen(endpoints); });
	if (outcome && endpoints.empty())
		outcome = fail(ErrorKind::unavailable,
			       "no inside port and no management interface has an address");
	if (config_.of<DnsConfig>().resolvers.redirects_dns && !config_.dataplane.ports.empty())
		(redirect_ ? *redirect_ : redirect_.emplace(config_)).set_listeners(endpoints);
	std::string listeners;
	for (const Endpoint &endpoint : endpoints)
		listeners += text(listeners.empty() ? "" : ", ", format_endpoint(endpoint));
	const std::string fault = outcome ? "" : outcome.error().what;
	const bool is_changed = fault != listener_fault_ || listeners != listeners_;
	listeners_ = listeners;
	listener_fault_ = fault;
	if (is_changed)
		outcome ? log::info("dns: serving " + listeners) : log::error("dns: " + fault);
}

void DnsServer::stop()
{
	std::unique_lock lock(mutex_);
	has_stopped_ = true;
	auto service = std::move(service_);
	lock.unlock();
	service.reset();
	lock.lock();
	redirect_.reset();
}

Result<std::string> DnsServer::listeners() const
{
	const std::lock_guard lock(mutex_);
	if (!service_ || !listener_fault_.empty())
		return fail(ErrorKind::unavailable,
			    "dns proxy not ready: " + (has_stopped_ ? "it has stopped" : listener_fault_));
	if (const std::string fault = redirect_ ? redirect_->fault() : ""; !fault.empty())
		return fail(ErrorKind::unavailable, "dns.redirect is not in effect: " + fault);
	return listeners_;
}

names::Counts DnsServer::counts() const
{
	const std::lock_guard lock(mutex_);
	return service_ ? service_->status().counts : names::Counts();
}

void DnsServer::refresh(const std::vector<names::Question> &questions)
{
	const std::lock_guard lock(mutex_);
	if (service_ && !questions.empty())
		service_->refresh(questions);
}

void DnsServer::resolve(const names::Question &question, const Address &client, const Resolved &done,
			names::ProxiedServer server)
{
	const std::lock_guard lock(mutex_);
	if (service_)
		service_->resolve(client, question, done, server);
	else
		done(fail(ErrorKind::unavailable, "the DNS proxy is not running; see dns.upstreams"));
}

std::optional<std::string> DnsServer::upstream_problems() const
{
	const std::lock_guard lock(mutex_);
	if (!service_)
		return std::nullopt;
	const names::Service::Status status = service_->status();
	std::string problems;
	for (std::size_t i = 0; i < status.counts.silent.size(); i++)
		if (const std::string &fault = status.upstream_faults[i];
		    status.counts.silent[i] || status.counts.failing[i])
			problems += text(problems.empty() ? "" : "; ", "upstream ",
					 format_endpoint(config_.of<DnsConfig>().proxy.upstreams[i].endpoint),
					 status.counts.silent[i] ? " does not answer"
								 : " answers only with errors",
					 fault.empty() ? "" : ": ", fault);
	return problems;
}

std::optional<names::Probe> DnsServer::probe(const names::Question &question, const Address &client) const
{
	std::unique_lock lock(mutex_);
	if (!service_)
		return std::nullopt;
	auto result = service_->probe(client, question);
	lock.unlock();
	return result.get();
}

} // namespace neuwerk::daemon
