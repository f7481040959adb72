// Derives the settings, internal networks and readiness from the state of the data ports.
#include "controller/host/data_port_state.h"

#include "base/text.h"
#include "controller/config/proxy_ports.h"
#include "controller/host/address_conflicts.h"
#include "controller/host/uplinks.h"

#include <algorithm>
#include <optional>

namespace neuwerk::daemon {

const DataPortState &outside_port_state(const DataplaneConfig &config, const Facts &facts)
{
	const std::string &name = outside_port(config).interface;
	return *std::ranges::find_if(facts,
				     [&](const DataPortState &port) { return port.interface == name; });
}

namespace {

bool connects(const PortAddress &address) // a /32, as for SNAT, has no connected network
{
	return address.global && address.length < address.address.bit_count();
}

using Addresses = std::vector<PortAddress> DataPortState::*;
constexpr struct {
	bool is_ipv4;
	Addresses present, former;
} families[] = {{true, &DataPortState::addresses, &DataPortState::former_addresses},
		{false, &DataPortState::ipv6_addresses, &DataPortState::former_ipv6_addresses}};

} // namespace

Result<dataplane::Settings> settings_of(const DataplaneConfig &config, const Facts &facts)
{
	dataplane::Settings settings;
	settings.snat_mode = config.snat_mode;
	settings.host_services = config.host_services;
	settings.timeouts = config.timeouts;
	settings.misses_per_second = config.misses_per_second;
	settings.miss_burst = config.miss_burst;
	settings.events_per_second = config.events_per_second;
	const NatPorts ports = own_nat_ports(config.nat);
	settings.nat.first_port = ports.first;
	const ProxyPorts proxy = proxy_ports_of(config);
	settings.nat.last_port = proxy.count == 0 ? ports.last : static_cast<__u16>(proxy.first - 1);
	if (config.nat.is_endpoint_independent)
		settings.nat.is_endpoint_independent = config.nat.pair_node != 0 ? NW_MAPPING_SHARED : 1;
	settings.exempt = config.nat.exempt;
	settings.nat.limits = config.admission;

	const auto own = [&](Address address) {
		if (std::ranges::find(settings.own_addresses, address) == settings.own_addresses.end())
			settings.own_addresses.push_back(address);
	};
	for (const DataPortState &port : facts)
		for (const PortAddress &address : port.addresses)
			own(address.address);
	if (config.snat_mode != NW_SNAT_NONE)
		add_pools(config, facts, settings);
	std::ranges::for_each(settings.external, own);
	if (settings.own_addresses.size() > NW_OWN_ADDRESS_LIMIT)
		return fail(ErrorKind::resource_exhausted,
			    text("the data ports carry ", settings.own_addresses.size(),
				 " IPv4 addresses; the limit is ", static_cast<int>(NW_OWN_ADDRESS_LIMIT)));
	const std::size_t ipv4_count = settings.own_addresses.size();
	for (const DataPortState &port : facts)
		for (const PortAddress &address : port.ipv6_addresses)
			own(address.address);
	if (const std::size_t count = settings.own_addresses.size() - ipv4_count; count > NW_OWN_IPV6_LIMIT)
		return fail(ErrorKind::resource_exhausted,
			    text("the data ports carry ", count, " IPv6 addresses; the limit is ",
				 static_cast<int>(NW_OWN_IPV6_LIMIT)));
	return settings;
}

void remember_networks(Facts &now, const Facts &before)
{
	for (const auto &[is_ipv4, present, former] : families)
		for (std::size_t i = 0; i < now.size() && i < before.size(); i++)
			if (std::ranges::none_of(now[i].*present, connects))
				now[i].*former = before[i].*(std::ranges::any_of(before[i].*present, connects)
								     ? present
								     : former);
}

policy::Surroundings compile_context_of(const Config &config, const Facts &facts)
{
	policy::Surroundings surroundings{config.policy.internal};
	for (const auto &[is_ipv4, present, former] : families) {
		if (std::ranges::count(config.policy.internal, is_ipv4,
				       [](const Network &each) { return each.address.is_ipv4(); }) != 0)
			continue;
		for (std::size_t i = 0; i < facts.size(); i++) {
			if (config.dataplane.ports[i].side == NW_SIDE_OUTSIDE)
				continue;
			const bool is_connected = std::ranges::any_of(facts[i].*present, connects);
			for (const PortAddress &address : facts[i].*(is_connected ? present : former))
				// A virtual address in a known network must not change the policy.
				if (connects(address) &&
				    std::ranges::count(surroundings.internal, address.network()) == 0)
					surroundings.internal.push_back(address.network());
		}
	}
	return surroundings;
}

const DataPortState *port_of(const Facts &facts, std::uint32_t index)
{
	const auto port = std::ranges::find(facts, index, &DataPortState::index);
	return port == facts.end() || index == 0 ? nullptr : &*port;
}

bool may_leave_by(const DataplaneConfig &config, const Facts &facts, std::uint32_t index)
{
	const DataPortState *port = port_of(facts, index);
	return port && config.ports[static_cast<std::size_t>(port - facts.data())].side != NW_SIDE_INSIDE;
}

bool is_ipv6_only(const DataplaneConfig &config, const DataPortState &port)
{
	const bool has_ipv4 = std::ranges::any_of(port.addresses, &PortAddress::global) ||
			      !port.former_addresses.empty() || port.is_unnumbered;
	return config.ipv6 && !has_ipv4 &&
	       (port.has_ipv6_route || std::ranges::any_of(port.ipv6_addresses, &PortAddress::global));
}

bool is_ipv6_only(const DataplaneConfig &config, const Facts &facts, nw_side side)
{
	for (std::size_t i = 0; i < facts.size(); i++)
		if ((config.ports[i].side == side || config.ports[i].side == NW_SIDE_BOTH) &&
		    !is_ipv6_only(config, facts[i]))
			return false;
	return config.ipv6;
}

bool has_ipv6_clients(const DataplaneConfig &config, const Facts &facts)
{
	for (std::size_t i = 0; i < facts.size(); i++)
		if (config.ports[i].side != NW_SIDE_OUTSIDE &&
		    (is_ipv6_only(config, facts[i]) ||
		     std::ranges::any_of(facts[i].ipv6_addresses, &PortAddress::global)))
			return true;
	return false;
}

std::string link_fault(const DataPortState &port)
{
	if (port.index == 0)
		return text("interface ", port.interface, " does not exist");
	if (!port.up)
		return text("interface ", port.interface, " is down");
	if (!port.has_carrier)
		return text("interface ", port.interface, " has no carrier: check the cable or virtual link");
	return {};
}

bool is_redundant_uplink(const DataplaneConfig &config, const Facts &facts, std::size_t port)
{
	for (std::size_t i = 0; config.ports[port].side == NW_SIDE_OUTSIDE && i < facts.size(); i++)
		if (i != port && config.ports[i].side != NW_SIDE_INSIDE &&
		    port_fault(config, facts, i).empty())
			return true;
	return false;
}

std::string port_fault(const DataplaneConfig &config, const Facts &facts, std::size_t place)
{
	const DataPortState &port = facts[place];
	if (std::string fault = link_fault(port); !fault.empty())
		return fault;
	if (port.is_unnumbered || is_ipv6_only(config, port))
		return {};
	if (port.addresses.empty())
		return text("interface ", port.interface, " has no IPv4 address yet");
	if (config.ports[place].side != NW_SIDE_OUTSIDE &&
	    std::ranges::none_of(port.addresses, &PortAddress::global))
		return text("interface ", port.interface,
			    " has only a link-local address, which clients cannot use as a gateway");
	return {};
}

std::string missing_of(const DataplaneConfig &config, const Facts &facts)
{
	for (std::size_t i = 0; i < facts.size(); i++)
		if (std::string fault = port_fault(config, facts, i);
		    !fault.empty() && !is_redundant_uplink(config, facts, i))
			return fault;
	// A gateway or a network can appear after the check at startup.
	if (std::string conflict = address_conflicts(config, facts).error; !conflict.empty())
		return conflict;
	if (config.snat_mode != NW_SNAT_AUTO || !default_pool(config, facts).empty() ||
	    is_ipv6_only(config, facts, NW_SIDE_INSIDE) ||
	    std::ranges::any_of(config.uplinks, &UplinkNat::is_untranslated))
		return {};
	const DataPortState &outside = outside_port_state(config, facts);
	return text("interface ", outside.interface, " has no SNAT address yet",
		    outside.addresses.empty()
			    ? ": if it gets no IPv4 address, set dataplane.snat to an address or to none"
			    : "");
}

std::string describe_snat(const DataplaneConfig &config, const Facts &facts)
{
	if (config.snat_mode == NW_SNAT_NONE)
		return "none";
	const std::string mode = config.snat_mode == NW_SNAT_AUTO ? "auto " : "static ";
	std::string addresses;
	for (const Address &address : default_pool(config, facts))
		addresses += text(addresses.empty() ? "" : ", ", format_address(address));
	if (addresses.empty() && is_ipv6_only(config, facts, NW_SIDE_INSIDE))
		return mode + "(unused: IPv6 only)";
	return mode + (addresses.empty() ? "(no address yet)" : addresses);
}

} // namespace neuwerk::daemon
