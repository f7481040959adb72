// Probes each permanent SNAT address.
#include "features/host_conflicts/duplicate_addresses.h"

#include "base/text.h"
#include "controller/host/arp_probe.h"
#include "controller/host/floating_addresses.h"
#include "controller/host/uplinks.h"
#include "controller/host/host.h"

namespace neuwerk::daemon {

std::vector<std::string> survey_duplicate_addresses(const DataplaneConfig &config)
{
	const Facts ports = admits_vrrp(config) ? facts_of(config).value_or(Facts()) : Facts();
	if (ports.empty())
		return {};
	constexpr Duration probe_timeout = std::chrono::milliseconds(100);
	std::vector<std::string> warnings;
	for (const Address &address : permanent_external_addresses(config))
		if (ArpProbe(uplink_of(address, config, ports), address).answer(probe_timeout))
			warnings.push_back(text("another machine also holds the SNAT address ",
						format_address(address),
						": give each node its own, or let the address float with "
						"`neuwerkctl pair setup`"));
	return warnings;
}

} // namespace neuwerk::daemon
