// Prepares the host for neuwerkd: the instance lock, directories, kernel settings and SNAT addresses.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "controller/config/config.h"
#include "controller/host/forwarding.h"
#include "controller/host/host_before.h"
#include "controller/host/data_port_state.h"

#include <string>

namespace neuwerk::daemon {

// Held until the Fd closes. Fails with conflict, naming the holder's pid, when another neuwerkd has it.
[[nodiscard]] Result<Fd> lock_instance(const std::string &path);

// Whether the state directory shows that some neuwerkd, maybe an earlier version, has served on this host.
[[nodiscard]] bool has_served(const Config &config);

// Uses the current address of the management interface. Fails with unavailable while it has none.
[[nodiscard]] Result<Listeners> find_listeners(const Config &config);

// Sets ip_forward to 0 in this network namespace, so that the host does not route without NAT when the
// program is detached. It also gives the host's own connections a port range that SNAT never uses.
[[nodiscard]] Result<> change_settings(HostBefore &before);
// Configures a data port. Call it at every start, and when the port was recreated. The kernel then answers
// ARP only for the port's own addresses, which hides inside addresses from the outside. It also announces a
// new MAC to neighbours. A missing port is skipped.
[[nodiscard]] Result<> change_port_settings(HostBefore &before, const std::string &interface);
// Applies the settings of the host and of all ports again, which other programs may have changed.
void repair_settings(HostBefore &before, const DataplaneConfig &config);
// The offloads, queues and MTU that the dataplane changes. A driver that refuses an old value gets a warning.
void remember_nic_setting(HostBefore &before, const dataplane::NicSetting &old);
void restore_nic_settings(const HostBefore &before);
// Switches off redirects on a port with clients, and router advertisements on an inside port. The settings
// protect the host while no program is attached.
[[nodiscard]] Result<> ignore_client_routers(HostBefore &before, const dataplane::PortSpec &port);
// Removes the routes through a gateway on this port that came from router advertisements, and logs each. It
// walks the IPv6 routing table. has_advertised_default_route() costs one lookup.
[[nodiscard]] Result<> remove_advertised_routes(const DataPortState &port);
[[nodiscard]] bool has_advertised_default_route(const DataPortState &port);
// Returns the host's original ephemeral port range, such as "32768 60999".
[[nodiscard]] std::string own_ports_of(const HostBefore &before);

[[nodiscard]] Result<Facts> facts_of(const DataplaneConfig &config);

// Puts each permanent external address on its uplink as /32, so that the kernel answers ARP for it.
// The addresses stay when neuwerkd ends, because XDP keeps translating.
[[nodiscard]] Result<> ensure_snat_address(const DataplaneConfig &config, const Facts &facts);

// Records which of these addresses the host already has. Call it before ensure_snat_address.
void remember_snat_address(const DataplaneConfig &config, const Facts &facts, bool has_served,
			   HostBefore &before);
// Removes the addresses that neuwerkd added and that the configuration no longer has.
[[nodiscard]] Result<> remove_stale_snat_addresses(const DataplaneConfig &config, const Facts &facts,
						   HostBefore &before);
// Removes all addresses that neuwerkd added.
[[nodiscard]] Result<> remove_snat_address(const DataplaneConfig &config, const Facts &facts,
					   const HostBefore &before);

} // namespace neuwerk::daemon
