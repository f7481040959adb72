// Lends the proxy's part of dataplane.nat.ports to SNAT while the proxy is not running.
#pragma once

#include "base/helper/helper.h"
#include "base/log.h"
#include "controller/config/proxy_ports.h"
#include "dataplane/maps/maps.h"

#include <atomic>

namespace neuwerk::daemon {

class PortReservation {
public:
	explicit PortReservation(const Config &config)
	    : ports_(proxy_ports_of(config.dataplane)), last_port_(own_nat_ports(config.dataplane.nat).last)
	{
		if (ports_.count == 0)
			return;
		if (auto map = dataplane::Map::open(helper::pins_of(config.paths.bpffs) + "/nat_config",
						    sizeof(nw_nat_config)))
			nat_ = std::move(*map);
		else
			log::warning("SNAT cannot use the ports of the proxy: " + map.error().what);
	}

	[[nodiscard]] bool has_ports() const
	{
		return nat_.as<nw_nat_config>() != nullptr;
	}

	// Call it periodically. Configuring the dataplane reserves the ports, because a proxy may be running.
	void set(bool is_reserved)
	{
		if (has_ports())
			std::atomic_ref(nat_.as<nw_nat_config>()->last_port)
				.store(is_reserved ? static_cast<__u16>(ports_.first - 1) : last_port_);
	}

private:
	ProxyPorts ports_;
	std::uint16_t last_port_;
	dataplane::Map nat_;
};

} // namespace neuwerk::daemon
