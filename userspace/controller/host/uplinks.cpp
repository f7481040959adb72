// Derives the addresses of each uplink from its key `snat` and from its interface.
#include "controller/host/uplinks.h"

#include "base/netlink/tables.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// Returns null for a port that uses the addresses of the first uplink.
const UplinkNat *own_nat_of(const DataplaneConfig &config, const DataPortState &port)
{
	const auto nat = std::ranges::find(config.uplinks, port.interface, &UplinkNat::interface);
	return nat == config.uplinks.end() || nat->is_shared || (nat->is_default && port.is_unnumbered)
		       ? nullptr
		       : &*nat;
}

// Returns the addresses that masquerade can take. A later one in a known network is never taken, nor a later
// /32.
std::vector<PortAddress> candidates_of(const DataplaneConfig &config, const DataPortState &port)
{
	const std::vector<Address> reserved = configured_external_addresses(config);
	std::vector<PortAddress> found;
	for (const PortAddress &each : port.addresses) {
		const bool is_single = each.length == 32 && each.peer.is_unspecified();
		const auto covers = [&](const PortAddress &earlier) {
			return is_single || (each.peer.is_unspecified() && earlier.length <= each.length &&
					     earlier.network().contains(each.address));
		};
		if (each.global && !(each.length == 32 && std::ranges::count(reserved, each.address) != 0) &&
		    std::ranges::none_of(found, covers))
			found.push_back(each);
	}
	return found;
}

bool is_one_arm(const DataplaneConfig &config, const DataPortState &port)
{
	return std::ranges::find(config.ports, port.interface, &dataplane::PortSpec::interface)->side ==
	       NW_SIDE_BOTH;
}

std::vector<Address> automatic_address(const DataplaneConfig &config, const DataPortState &port)
{
	std::vector<PortAddress> candidates = candidates_of(config, port);
	// A one-arm port has an address for its clients too, which must not replace a lost lease.
	if (is_one_arm(config, port) && port.gateway.is_ipv4() && !port.gateway.is_unspecified()) {
		DataPortState outside = port;
		std::erase_if(outside.addresses, [&](const PortAddress &each) {
			return each.length != 32 && !each.network().contains(port.gateway);
		});
		candidates = candidates_of(config, outside);
	}
	return candidates.empty() ? std::vector<Address>()
				  : std::vector{masquerade_address(candidates, port.gateway)};
}

bool has_address(const DataPortState &uplink, const Address &external, const DataplaneConfig &config,
		 const Facts &facts)
{
	return std::ranges::count(default_pool(config, facts, uplink), external) != 0 ||
	       std::ranges::count(further_addresses(config, facts, uplink), external) != 0;
}

// Two lines can have the same address, as behind two routers of one make.
bool carries(const DataPortState &uplink, const Address &external, const DataplaneConfig &config,
	     const Facts &facts)
{
	return has_address(uplink, external, config, facts) ||
	       (!own_nat_of(config, uplink) && !own_nat_of(config, uplink_of(external, config, facts)));
}

} // namespace

Address masquerade_address(std::span<const PortAddress> addresses, const Address &next_hop)
{
	std::vector<netlink::InterfaceAddress> listed;
	for (const PortAddress &each : addresses)
		listed.push_back({each.address,
				  each.length,
				  each.global,
				  {},
				  each.peer.is_unspecified() ? each.address : each.peer});
	return netlink::masquerade_address(listed, next_hop);
}

bool is_untranslated(const DataplaneConfig &config, const DataPortState &uplink)
{
	const UplinkNat *nat = own_nat_of(config, uplink);
	return nat && nat->is_untranslated;
}

std::vector<Address> further_addresses(const DataplaneConfig &config, const Facts &facts,
				       const DataPortState &uplink)
{
	const UplinkNat *nat = own_nat_of(config, uplink);
	const bool is_automatic =
		nat ? nat->is_automatic()
		    : config.snat_mode == NW_SNAT_AUTO &&
				uplink.interface == outside_port_state(config, facts).interface;
	std::vector<Address> further;
	if (!is_automatic || is_one_arm(config, uplink))
		return further;
	for (const PortAddress &each : candidates_of(config, uplink))
		if (std::ranges::count(automatic_address(config, uplink), each.address) == 0)
			further.push_back(each.address);
	return further;
}

std::vector<Address> default_pool(const DataplaneConfig &config, const Facts &facts,
				  const DataPortState &uplink)
{
	if (const UplinkNat *nat = own_nat_of(config, uplink))
		return nat->is_automatic() ? automatic_address(config, uplink) : nat->addresses;
	return config.snat_mode == NW_SNAT_STATIC
		       ? config.snat_addresses
		       : automatic_address(config, outside_port_state(config, facts));
}

std::vector<Address> default_pool(const DataplaneConfig &config, const Facts &facts)
{
	std::vector<Address> all = default_pool(config, facts, outside_port_state(config, facts));
	for (const DataPortState &port : facts)
		if (own_nat_of(config, port))
			std::ranges::copy(default_pool(config, facts, port), std::back_inserter(all));
	return all;
}

const DataPortState &uplink_of(const Address &external, const DataplaneConfig &config, const Facts &facts)
{
	for (const DataPortState &port : facts)
		if (own_nat_of(config, port) && has_address(port, external, config, facts))
			return port;
	return outside_port_state(config, facts);
}

void add_pools(const DataplaneConfig &config, const Facts &facts, dataplane::Settings &settings)
{
	const auto bit_of = [&](const Address &address) {
		const auto index = std::ranges::find(settings.external, address) - settings.external.begin();
		if (index == std::ssize(settings.external))
			settings.external.push_back(address);
		return static_cast<__u8>(1U << index);
	};
	const auto add = [&](std::size_t pool, const std::vector<Address> &addresses) {
		for (const Address &address : addresses)
			settings.nat.pool[pool] |= bit_of(address);
	};
	add(0, default_pool(config, facts));
	for (std::size_t i = 0; i < config.nat.groups.size(); i++)
		add(i + 1, config.nat.groups[i].addresses);
	// No client uses the last pool. If all masks were zero, every client would use every address.
	add(NW_NAT_POOL_LIMIT - 1, config.nat.inbound_addresses);
	for (std::size_t port = 0; port < facts.size(); port++) {
		settings.is_untranslated[port] = is_untranslated(config, facts[port]);
		for (const Address &address : further_addresses(config, facts, facts[port]))
			if (settings.external.size() < NW_EXTERNAL_LIMIT)
				settings.externals_by_next_hop |=
					bit_of(address) |
					bit_of(automatic_address(config, facts[port]).front());
	}
	for (std::size_t port = 0; port < facts.size(); port++)
		for (std::size_t i = 0;
		     config.ports[port].side != NW_SIDE_INSIDE && i < settings.external.size(); i++)
			if (!carries(facts[port], settings.external[i], config, facts))
				settings.foreign_externals[port] |= static_cast<std::uint8_t>(1U << i);
}

bool is_exempt(const DataplaneConfig &config, const Address &remote)
{
	return std::ranges::any_of(config.nat.exempt,
				   [&](const Network &each) { return each.contains(remote); });
}

} // namespace neuwerk::daemon
