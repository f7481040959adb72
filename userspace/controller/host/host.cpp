// Takes the instance lock, and changes and restores the host's kernel and NIC settings.
#include "controller/host/host.h"

#include "base/accounts/accounts.h"
#include "base/address.h"
#include "base/files.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/host/netlink.h"
#include "dataplane/nic/nic.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

namespace neuwerk::daemon {

namespace {

constexpr const char *ip_forward = "/proc/sys/net/ipv4/ip_forward";
constexpr const char *own_ports = "/proc/sys/net/ipv4/ip_local_port_range";
// See dataplane/publish/corridor.cpp.
constexpr const char *hurried_grace_periods = "/sys/kernel/rcu_expedited";

constexpr std::string_view nic_key_prefix = "nic:"; // then the interface, a colon and the setting

std::string own_port_range()
{
	return text(int{NW_HOST_PORT_FIRST}, ' ', NW_HOST_PORT_FIRST + NW_HOST_PORT_COUNT - 1);
}

} // namespace

Result<Fd> lock_instance(const std::string &path)
{
	constexpr int flags = O_RDWR | O_NOFOLLOW | O_CLOEXEC;
	Fd file = [&] {
		const ActingAs owner(owner_of_directory(directory_of(path)));
		return Fd(open(path.c_str(), flags | O_CREAT, 0644));
	}();
	if (!file && errno == EACCES && geteuid() == 0) // The file may belong to root.
		file = Fd(open(path.c_str(), flags));
	if (!file)
		return std::unexpected(system_error("open", path, errno));
	if (flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
		SystemFiles files;
		const auto holder = files.read(path);
		return fail(ErrorKind::conflict, text("another neuwerkd is already running: ", path,
						      " is held by pid ", holder ? *holder : "unknown"));
	}
	// A second instance reports this pid. A full disk must not prevent the start.
	const std::string pid = std::to_string(getpid());
	if (ftruncate(file.get(), 0) == 0)
		(void)!pwrite(file.get(), pid.data(), pid.size(), 0);
	return file;
}

bool has_served(const Config &config)
{
	std::error_code code;
	const std::string &state = config.paths.state;
	for (const std::string &trace :
	     {state + "/audit.db", state + "/policy.generation", config.http.tls_directory + "/node.crt"})
		if (std::filesystem::exists(trace, code))
			return true;
	return false;
}

Result<> change_settings(HostBefore &before)
{
	const auto disabled = before.change(ip_forward, "0");
	if (!disabled)
		return fail(
			ErrorKind::forbidden,
			text("net.ipv4.ip_forward cannot be set to 0: the kernel would forward untranslated "
			     "packets whenever the XDP program is detached: ",
			     disabled.error().what));
	if (*disabled)
		log::info("set net.ipv4.ip_forward to 0: packets are forwarded by XDP, never by the kernel");
	const std::string range = own_port_range();
	// A later step reports missing privileges.
	if (const auto changed = before.change(own_ports, range);
	    !changed && changed.error().kind != ErrorKind::forbidden)
		log::warning(text("source ports of this host may collide with SNAT ports: "
				  "net.ipv4.ip_local_port_range is not ",
				  range, ": ", changed.error().what));
	SystemFiles files;
	if (files.read(hurried_grace_periods).value_or("").starts_with('0'))
		before.remember(hurried_grace_periods, "0");
	return {};
}

Result<> change_port_settings(HostBefore &before, const std::string &interface)
{
	const struct {
		const char *family, *name, *value;
	} settings[] = {{"ipv4", "arp_ignore", "1"},
			{"ipv4", "arp_announce", "2"},
			{"ipv4", "arp_notify", "1"},
			{"ipv6", "ndisc_notify", "1"}};
	for (const auto &setting : settings) {
		const auto changed = before.change(
			text("/proc/sys/net/", setting.family, "/conf/", interface, '/', setting.name),
			setting.value);
		if (!changed && changed.error().kind != ErrorKind::not_found)
			return std::unexpected(changed.error());
	}
	// The parent of a macvlan would answer ARP for the port's addresses, and so take its traffic.
	if (const auto nic = dataplane::inspect_nic(interface); nic && nic->driver == "macvlan")
		for (const std::string &parent : nic->lower)
			NW_TRY(before.change(text("/proc/sys/net/ipv4/conf/", parent, "/arp_ignore"), "1"));
	return {};
}

// A change of ip_forward also changes accept_redirects, so the ports come second.
void repair_settings(HostBefore &before, const DataplaneConfig &config)
{
	for (const auto &[path, value] :
	     {std::pair{ip_forward, std::string("0")}, {own_ports, own_port_range()}})
		if (before.change(path, value).value_or(false))
			log::warning(text("another program had changed ", path, ": it is ", value, " again"));
	for (const dataplane::PortSpec &port : config.ports) {
		(void)change_port_settings(before, port.interface);
		(void)ignore_client_routers(before, port);
	}
}

void remember_nic_setting(HostBefore &before, const dataplane::NicSetting &old)
{
	before.remember(text(nic_key_prefix, old.interface, ':', old.name), old.value);
}

void restore_nic_settings(const HostBefore &before)
{
	for (const auto &[key, value] : before.all()) {
		if (!key.starts_with(nic_key_prefix))
			continue;
		const std::size_t colon = key.rfind(':');
		const dataplane::NicSetting old{
			key.substr(nic_key_prefix.size(), colon - nic_key_prefix.size()),
			key.substr(colon + 1), value};
		if (dataplane::read_setting(old.interface, old.name).value_or(value) == value)
			continue;
		if (const auto written = dataplane::write_setting(old); written)
			log::info(text("put back ", old.name, " of ", old.interface, ": ", value));
		else
			log::warning(written.error().what);
	}
}

std::string own_ports_of(const HostBefore &before)
{
	return before.recall(own_ports);
}

Result<Facts> facts_of(const DataplaneConfig &config)
{
	std::vector<std::string> interfaces;
	for (const dataplane::PortSpec &port : config.ports)
		interfaces.push_back(port.interface);
	return read_port_states(interfaces, config.ipv6);
}

Result<Listeners> find_listeners(const Config &config)
{
	const std::string &interface = config.management_interface;
	if (interface.empty())
		return listeners_of(config, std::nullopt);
	const auto facts = NW_TRY(read_port_states({interface}));
	if (facts.front().addresses.empty())
		return fail(ErrorKind::unavailable,
			    text("bootstrap.management_interface: ", interface,
				 facts.front().index == 0
					 ? " does not exist: see `ip link`"
					 : " has no IPv4 address yet: check its DHCP lease"));
	return listeners_of(config, facts.front().addresses.front().address);
}

} // namespace neuwerk::daemon
