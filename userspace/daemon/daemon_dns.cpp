// Names in this daemon: the proxy follows policy and addresses, and its denials become findings.
#include "daemon/daemon.h"

#include "base/address.h"
#include "base/log.h"
#include "base/timestamps.h"
#include "daemon/dns/dns.h"
#include "daemon/gossip/gossip.h"

namespace neuwerk::daemon {

namespace {

constexpr auto address_period = std::chrono::milliseconds(500);

v1::Event event_of_query(const names::Denial &denial, std::int64_t now_ms)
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

void Daemon::restore_grants()
{
	const auto on_denial = [this](const names::Denial &denial) {
		if (is_serving_)
			observer_->on_name_denied({denial.name, denial.group, denial.rule, denial.client,
						   denial.type, denial.generation, denial.is_audited});
		if (events_.is_read())
			events_.publish(event_of_query(denial, agreed_ms()));
	};
	dns_ = std::make_shared<Dns>(Dns::Parts{
		config_, files_, clock_, enforcer_->shared_memory(), [this] { return agreed_ms(); },
		on_denial, [this] { return notify_.take_sockets(); },
		[this](const std::vector<int> &sockets) { notify_.keep_sockets(sockets); }});
	(void)control_.resolvers_changed(dns_places_of(config_).resolvers); // nothing is published yet
}

Result<> Daemon::carry_grants_over(const model::Policy *policy, const policy::Surroundings &surroundings,
				   std::uint32_t generation)
{
	return dns_->carry_over(policy, surroundings, generation,
				[&] { return enforcer_->flip(generation); });
}

void Daemon::serve_names()
{
	if (!dns_->is_on())
		return;
	const auto follow_addresses = [this] {
		DnsPlaces places = dns_places_of(config_);
		dns_->listen(places.listeners);
		if (const auto changed = control_.resolvers_changed(std::move(places.resolvers)); changed)
			unfinished_.done("dns");
		else
			(void)unfinished_.failed("dns", changed.error().what);
	};
	follow_addresses();
	loop_.every(address_period, follow_addresses);
}

void Daemon::share_grants()
{
	if (dns_->is_on() && !config_.dns.fabric.empty())
		dns_->share_with({[this](const std::string &grants, Duration life) {
					  return gossip_->tell_grants(grants, life);
				  },
				  [this] { return gossip_->hear_grants(); }});
}

void Daemon::add_dns(std::vector<Check> &checks) const
{
	const auto check = std::ranges::find(checks, "dns_allowlist", &Check::name);
	if (!dns_ || check == checks.end())
		return;
	const Dns::Health health = dns_->health();
	check->ok = health.is_ok;
	check->is_warning = health.is_warning;
	check->detail = health.detail;
}

std::string Daemon::dns_metrics() const
{
	MetricsPage page;
	if (dns_)
		dns_->add_metrics(page);
	return page.text();
}

std::string Daemon::name_of(const Address &address) const
{
	return dns_->name_of(address);
}

void Daemon::stop_dns()
{
	if (dns_)
		dns_->stop();
}

} // namespace neuwerk::daemon
