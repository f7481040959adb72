// Derives the addresses of each uplink from its key `snat` and from its interface.
#include "controller/host/uplinks.h"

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

std::vector<Address> automatic_address(const DataplaneConfig &config, const DataPortState &port)
{
	const std::vector<Address> reserved = configured_external_addresses(config);
	const nw_side side =
		std::ranges::find(config.ports, port.interface, &dataplane::PortSpec::interface)->side;
	// A one-arm port has an address for its clients, too, and their order changes with each renewal: the
	// outside one is in the network of the gateway.
	const bool follows_gateway =
		side == NW_SIDE_BOTH && port.gateway.is_ipv4() && !port.gateway.is_unspecified();
	for (const PortAddress &address : port.addresses)
		if (address.global &&
		    (address.length == 32 ? std::ranges::count(reserved, address.address) == 0
					  : !follows_gateway || address.network().contains(port.gateway)))
			return {address.address};
	return {};
}

// Two lines can have the same address, as behind two routers of one make.
bool carries(const DataPortState &uplink, const Address &external, const DataplaneConfig &config,
	     const Facts &facts)
{
	return std::ranges::count(default_pool(config, facts, uplink), external) != 0 ||
	       (!own_nat_of(config, uplink) && !own_nat_of(config, uplink_of(external, config, facts)));
}

} // namespace

std::vector<Address> default_pool(const DataplaneConfig &config, const Facts &facts,
				  const DataPortState &uplink)
{
	if (const UplinkNat *nat = own_nat_of(config, uplink))
		return nat->addresses.empty() ? automatic_address(config, uplink) : nat->addresses;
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
		if (own_nat_of(config, port) &&
		    std::ranges::count(default_pool(config, facts, port), external) != 0)
			return port;
	return outside_port_state(config, facts);
}

void add_pools(const DataplaneConfig &config, const Facts &facts, dataplane::Settings &settings)
{
	const auto add = [&](std::size_t pool, const std::vector<Address> &addresses) {
		for (const Address &address : addresses) {
			const auto index =
				std::ranges::find(settings.external, address) - settings.external.begin();
			if (index == std::ssize(settings.external))
				settings.external.push_back(address);
			settings.nat.pool[pool] |= static_cast<__u8>(1U << index);
		}
	};
	add(0, default_pool(config, facts));
	for (std::size_t i = 0; i < config.nat.groups.size(); i++)
		add(i + 1, config.nat.groups[i].addresses);
	// No client uses the last pool. If all masks were zero, every client would use every address.
	add(NW_NAT_POOL_LIMIT - 1, config.nat.inbound_addresses);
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
