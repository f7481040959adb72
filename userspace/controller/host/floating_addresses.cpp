// Reads the virtual addresses from keepalived's configuration.
#include "controller/host/floating_addresses.h"

#include <algorithm>
#include <sstream>

namespace neuwerk::daemon {

bool admits_vrrp(const DataplaneConfig &config)
{
	using dataplane::HostService;
	return std::ranges::count(config.host_services, HostService::vrrp, &HostService::protocol) != 0;
}

std::vector<Address> virtual_addresses_in(const std::string &keepalived_config)
{
	std::vector<Address> found;
	std::istringstream lines(keepalived_config);
	bool is_in_block = false;
	for (std::string line; std::getline(lines, line);) {
		std::istringstream words(line.substr(0, line.find_first_of("#!")));
		for (std::string word; words >> word;) {
			if (const auto address = parse_address(word.substr(0, word.find_first_of("/}")));
			    address && is_in_block)
				found.push_back(*address);
			is_in_block = (is_in_block || word.starts_with("virtual_ipaddress")) &&
				      !word.ends_with('}');
		}
	}
	return found;
}

std::vector<Address> permanent_external_addresses(const DataplaneConfig &config)
{
	if (config.nat.is_floating)
		return {};
	std::vector<Address> addresses = configured_external_addresses(config);
	if (!addresses.empty() && admits_vrrp(config))
		for (const Address &moved :
		     virtual_addresses_in(SystemFiles().read(keepalived_config_path).value_or("")))
			std::erase(addresses, moved);
	return addresses;
}

} // namespace neuwerk::daemon
