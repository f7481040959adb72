// Keeps balancer.addresses on the loopback interface.
//
// The data ports have arp_ignore=1, so they answer neither ARP nor neighbour solicitations for an address of
// another interface. SNAT takes its addresses only from the uplinks.
#pragma once

#include "controller/host/data_port_state.h"

namespace neuwerk::daemon {

class HostBefore;

// Fails if the address belongs to a data port or is the gateway of one.
[[nodiscard]] Result<> check_balancer_address(const Address &address, const Facts &ports);

// Adds the wanted addresses, and removes those that an earlier call has added and that are no longer wanted.
// An address that another program has added is left alone. One failure does not skip the other addresses.
[[nodiscard]] Result<> set_loopback_addresses(const std::vector<Address> &wanted, const Facts &ports,
					      HostBefore &before);

} // namespace neuwerk::daemon
