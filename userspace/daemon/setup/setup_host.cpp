// Reads the interfaces and sockets of this host for the setup.
#include "base/address.h"
#include "base/text.h"
#include "controller/host/netlink.h"
#include "daemon/setup/setup.h"

#include <net/if.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <memory>

namespace neuwerk::daemon {

namespace {

namespace fs = std::filesystem;

SetupInterface interface_of(const DataPortState &facts)
{
	DataplaneConfig with_ipv6;
	with_ipv6.ipv6 = true;
	SetupInterface made{.name = facts.interface,
			    .is_ipv6_only = is_ipv6_only(with_ipv6, facts),
			    .is_unnumbered = facts.is_unnumbered};
	made.has_default_route = !(made.is_ipv6_only ? facts.ipv6_gateway : facts.gateway).is_unspecified();
	for (const PortAddress &each : made.is_ipv6_only ? facts.ipv6_addresses : facts.addresses)
		if (each.global)
			made.addresses.push_back(text(format_address(each.address), '/', int{each.length}));
	std::error_code unknown;
	const fs::path folder = fs::path("/sys/class/net") / facts.interface;
	made.master = fs::read_symlink(folder / "master", unknown).filename();
	return made;
}

} // namespace

Result<SetupHost> read_setup_host(Files &files)
{
	const std::unique_ptr<struct if_nameindex, void (*)(struct if_nameindex *)> all(if_nameindex(),
											if_freenameindex);
	if (!all)
		return std::unexpected(system_error("list", "interfaces", errno));
	std::vector<std::string> names;
	for (const auto *each = all.get(); each->if_name; each++)
		if (std::string_view(each->if_name) != "lo")
			names.emplace_back(each->if_name);
	const auto facts = NW_TRY(read_port_states(names, true));
	auto view = NW_TRY(view_host(files, ""));
	SetupHost host{{}, std::move(view), program_of};
	std::ranges::transform(facts, std::back_inserter(host.interfaces), interface_of);
	return host;
}

} // namespace neuwerk::daemon
