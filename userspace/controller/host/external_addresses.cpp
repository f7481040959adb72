// Adds the configured external addresses to their uplinks, and removes them again.
#include "controller/host/host.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/host/floating_addresses.h"
#include "controller/host/netlink.h"
#include "controller/host/uplinks.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// HostBefore has one of three values for each address.
constexpr std::string_view key_prefix = "address:";
constexpr const char *owned_by_host = "own";
constexpr const char *added_by_us = "created";
constexpr const char *probably_added = "added"; // It is removed only by an uninstall that still lists it.

std::string key_of_address(const Address &address)
{
	return text(key_prefix, format_address(address));
}

bool port_has(const DataPortState &port, const Address &address)
{
	return std::ranges::count(port.addresses, address, &PortAddress::address) != 0;
}

const DataPortState *holder_of(const Address &address, const DataplaneConfig &config, const Facts &facts)
{
	for (const DataPortState &port : facts)
		if (may_leave_by(config, facts, port.index) && port_has(port, address))
			return &port;
	return nullptr;
}

std::vector<Address> stale_addresses(const DataplaneConfig &config, const HostBefore &before)
{
	const std::vector<Address> wanted = permanent_external_addresses(config);
	std::vector<Address> stale;
	for (const auto &[key, value] : before.all()) {
		if (!key.starts_with(key_prefix) || value != added_by_us)
			continue;
		const auto address = parse_ipv4(key.substr(key_prefix.size()));
		if (address && std::ranges::count(wanted, *address) == 0)
			stale.push_back(*address);
	}
	return stale;
}

} // namespace

Result<> ensure_snat_address(const DataplaneConfig &config, const Facts &facts)
{
	for (const Address &address : permanent_external_addresses(config)) {
		const DataPortState &outside = uplink_of(address, config, facts);
		if (outside.index == 0 || port_has(outside, address))
			continue;
		log::info(text("adding the SNAT address ", format_address(address), "/32 to ",
			       outside.interface));
		NW_TRY(add_host_address(outside.index, address));
	}
	return {};
}

void remember_snat_address(const DataplaneConfig &config, const Facts &facts, bool has_served,
			   HostBefore &before)
{
	for (const Address &address : permanent_external_addresses(config)) {
		// The first release added its single address without a record.
		const bool is_unsure = has_served && config.snat_addresses == std::vector{address};
		if (port_has(uplink_of(address, config, facts), address))
			before.remember(key_of_address(address), is_unsure ? probably_added : owned_by_host);
		else
			before.remember(key_of_address(address), added_by_us);
	}
}

Result<> remove_stale_snat_addresses(const DataplaneConfig &config, const Facts &facts, HostBefore &before)
{
	if (config.ports.empty())
		return {};
	for (const Address &address : stale_addresses(config, before)) {
		if (const DataPortState *outside = holder_of(address, config, facts)) {
			log::info(text("removing the former SNAT address ", format_address(address), " from ",
				       outside->interface));
			NW_TRY(remove_host_address(outside->index, address));
		}
		NW_TRY(before.forget(key_of_address(address)));
	}
	return {};
}

Result<> remove_snat_address(const DataplaneConfig &config, const Facts &facts, const HostBefore &before)
{
	if (config.ports.empty())
		return {};
	std::vector<Address> addresses = stale_addresses(config, before);
	std::ranges::copy(permanent_external_addresses(config), std::back_inserter(addresses));
	for (const Address &address : addresses) {
		const DataPortState *outside = holder_of(address, config, facts);
		if (!outside || before.recall(key_of_address(address)) == owned_by_host)
			continue;
		NW_TRY(remove_host_address(outside->index, address));
	}
	return {};
}

} // namespace neuwerk::daemon
