// Compares the external addresses with the gateways and the inside networks.
#include "controller/host/address_conflicts.h"

#include "base/address.h"
#include "base/text.h"

namespace neuwerk::daemon {

namespace {

std::string conflict_of(const Address &address, const DataplaneConfig &config, const Facts &facts)
{
	std::string conflict;
	int longest_prefix = -1; // An outside network may lie within an inside one.
	for (std::size_t i = 0; i < facts.size(); i++) {
		const DataPortState &port = facts[i];
		if (port.gateway == address)
			return "the gateway of " + port.interface;
		for (const PortAddress &own : port.addresses) {
			if (own.length == 32 || own.length <= longest_prefix ||
			    !own.network().contains(address))
				continue;
			longest_prefix = own.length;
			conflict = config.ports[i].side == NW_SIDE_INSIDE
					   ? text("in the inside network ", format_network(own.network()),
						  " of ", port.interface)
					   : "";
		}
	}
	return conflict;
}

} // namespace

AddressConflicts address_conflicts(const DataplaneConfig &config, const Facts &facts)
{
	AddressConflicts found;
	const auto check = [&](const std::string &key, const std::vector<Address> &addresses,
			       std::string &out) {
		for (const Address &address : addresses)
			if (const std::string conflict = conflict_of(address, config, facts);
			    !conflict.empty() && out.empty())
				out = text("dataplane.", key, ": ", format_address(address), " is ", conflict,
					   ": choose an unused outside address");
	};
	if (config.snat_mode == NW_SNAT_STATIC)
		check("snat", config.snat_addresses,
		      config.snat_addresses.size() == 1 ? found.warning : found.error);
	for (const auto &[name, addresses] : config.nat.groups)
		check("nat.groups." + name, addresses, found.error);
	check("nat.inbound_addresses", config.nat.inbound_addresses, found.error);
	for (const UplinkNat &uplink : config.uplinks)
		check("ports: snat of " + uplink.interface, uplink.addresses, found.error);
	return found;
}

} // namespace neuwerk::daemon
