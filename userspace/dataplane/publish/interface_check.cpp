// Interface properties by the classic ioctls (netdevice(7), linux/ethtool.h).
#include "dataplane/publish/interface_check.h"

#include "abi/config.h"
#include "base/fd.h"
#include "dataplane/publish/link_facts.h"
#include "dataplane/receive_queues.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>

namespace neuwerk::dataplane {

namespace {

Result<ifreq> ask(int socket_fd, const std::string &name, unsigned long request, void *data = nullptr)
{
	ifreq answer{};
	std::strncpy(answer.ifr_name, name.c_str(), IFNAMSIZ - 1);
	if (data)
		answer.ifr_data = static_cast<char *>(data);
	if (ioctl(socket_fd, request, &answer) != 0)
		return fail(ErrorKind::unavailable, "interface " + name + ": " + std::strerror(errno) +
							    (errno == ENODEV ? ": see `ip link`" : ""));
	return answer;
}

Result<> check_queues(const std::string &name)
{
	const ReceiveQueues queues = receive_queues(name);
	if (queues.count <= NW_QUEUE_LIMIT)
		return {};
	return fail(ErrorKind::invalid_argument,
		    "interface " + name + ": receives on " + std::to_string(queues.count) +
			    " queues, the poller serves " + std::to_string(NW_QUEUE_LIMIT) +
			    ": `ethtool -L " + name + (queues.is_combined ? " combined " : " rx ") +
			    std::to_string(NW_QUEUE_LIMIT) + '`');
}

std::string driver_of(const std::string &name)
{
	const Fd socket_fd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	ethtool_drvinfo driver{};
	driver.cmd = ETHTOOL_GDRVINFO;
	return ask(socket_fd.get(), name, SIOCETHTOOL, &driver) ? driver.driver : "";
}

bool merges_received_packets(const std::string &name)
{
	const Fd socket_fd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	ethtool_value merges{ETHTOOL_GGRO, 0};
	return ask(socket_fd.get(), name, SIOCETHTOOL, &merges) && merges.data;
}

} // namespace

Result<Interface> check_interface(const std::string &name)
{
	if (name.empty() || name.size() >= IFNAMSIZ)
		return fail(ErrorKind::invalid_argument,
			    "interface \"" + name + "\": a name has 1 to 15 characters");
	const Fd socket_fd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	auto index = ask(socket_fd.get(), name, SIOCGIFINDEX);
	if (!index)
		return tl::unexpected(index.error());
	auto mtu = ask(socket_fd.get(), name, SIOCGIFMTU);
	auto mac = ask(socket_fd.get(), name, SIOCGIFHWADDR);
	if (!mtu || !mac)
		return tl::unexpected(!mtu ? mtu.error() : mac.error());
	if (mtu->ifr_mtu > NW_MTU_MAX_BYTES)
		return fail(ErrorKind::invalid_argument,
			    "interface " + name + ": MTU " + std::to_string(mtu->ifr_mtu) + " is above " +
				    std::to_string(NW_MTU_MAX_BYTES) +
				    ", what a packet buffer holds: `ip link set dev " + name + " mtu 1500`");

	ethtool_value flags{ETHTOOL_GFLAGS, 0};
	if (auto answered = ask(socket_fd.get(), name, SIOCETHTOOL, &flags); answered) {
		if (flags.data & ETH_FLAG_LRO)
			return fail(ErrorKind::invalid_argument,
				    "interface " + name + ": LRO merges packets before XDP: `ethtool -K " +
					    name + " lro off`");
		if (flags.data & ETH_FLAG_RXVLAN)
			return fail(ErrorKind::invalid_argument,
				    "interface " + name +
					    ": VLAN receive offload hides tags from XDP: `ethtool -K " +
					    name + " rxvlan off`");
	}
	if (auto served = check_queues(name); !served)
		return tl::unexpected(served.error());
	Interface found{};
	found.index = static_cast<std::uint32_t>(index->ifr_ifindex);
	found.mtu_bytes = static_cast<std::uint32_t>(mtu->ifr_mtu);
	std::memcpy(found.mac.data(), mac->ifr_hwaddr.sa_data, found.mac.size());
	return found;
}

// The kernel gives a bond's program to its members, and a frame that a member received to no socket of the
// bond.
Result<> check_mode(const PortSpec &port)
{
	if (port.generic || driver_of(port.interface) != "bonding")
		return {};
	return fail(ErrorKind::invalid_argument,
		    "interface " + port.interface +
			    ": a bond needs `mode: generic`: in native mode no first "
			    "packet of a flow would reach the poller");
}

bool meets_partial_checksums(const std::string &name)
{
	constexpr std::array<std::string_view, 8> virtual_drivers = {
		"veth", "virtio_net", "tun", "bridge", "bonding", "team", "macvlan", "802.1Q VLAN Support"};
	return std::ranges::find(virtual_drivers, driver_of(name)) != virtual_drivers.end();
}

std::vector<std::string> find_losses(const PortSpec &port, const Interface &interface)
{
	const std::string subject = "interface " + port.interface + ": ";
	const std::string driver = driver_of(port.interface);
	std::vector<std::string> losses;
	if (!port.generic && port.side != NW_SIDE_BOTH &&
	    !takes_redirected_frames(interface.index).value_or(true))
		losses.push_back(
			subject +
			"takes no frames from other ports in native mode, so nothing leaves on it: " +
			(driver == "veth" ? "at its peer, `ethtool -K eth0 gro off; ethtool -K eth0 gro on`"
					  : "`mode: generic`"));
	if (driver == "veth") // names its peer as what lies below
		return losses;
	for (const std::string &below : lower_interfaces(interface.index))
		if (!port.generic)
			losses.push_back(subject + "first packets that come through " + below +
					 " do not reach the poller in native mode: `mode: generic`");
		else if (merges_received_packets(below))
			losses.push_back(
				subject + below +
				" merges received packets, and merged ones do not fit: `ethtool -K " + below +
				" gro off`");
	return losses;
}

std::string native_advice(const std::string &name)
{
	const std::string generic = "a driver without native XDP needs `mode: generic`";
	const std::string driver = driver_of(name);
	const ReceiveQueues queues = receive_queues(name);
	if (driver == "ena" && queues.count > queues.most / 2)
		return "ena keeps half of its queues for XDP: `ethtool -L " + name + " combined " +
		       std::to_string(queues.most / 2) + '`';
	if (driver == "virtio_net")
		return "the hypervisor merges packets or omits checksums, and the guest cannot disable that: "
		       "use `mode: generic`, or a card without guest_tso4, guest_tso6, guest_ecn, guest_ufo "
		       "and guest_csum";
	return generic + ", a large MTU may be too much for it: `ip link set dev " + name + " mtu 1500`";
}

} // namespace neuwerk::dataplane
