// Implements nic.h with the ioctls of netdevice(7) and linux/ethtool.h.
#include "dataplane/nic/nic.h"

#include "base/fd.h"
#include "base/text.h"
#include "dataplane/nic/link_properties.h"
#include "base/netlink/tables.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <sstream>
#include <string_view>

namespace neuwerk::dataplane {

namespace {

constexpr std::size_t feature_limit = 256, features_per_block = 32;
constexpr std::size_t feature_blocks = feature_limit / features_per_block;

constexpr std::uint32_t ip_packet_limit_bytes = 65'536; // the kernel's default for GRO

// Returns the link attribute of a setting, or 0. Debian 12's headers lack the second one.
std::uint16_t link_attribute_of(std::string_view setting)
{
	constexpr std::uint16_t gro_max_size = 58, gro_ipv4_max_size = 64;
	if (setting == setting_gro_size)
		return gro_max_size;
	return setting == setting_gro_ipv4_size ? gro_ipv4_max_size : 0;
}

// The layouts of ethtool_gfeatures, ethtool_sfeatures and ethtool_gstrings, which end in flexible arrays.
template <typename Block>
struct FeatureMessage {
	std::uint32_t command;
	std::uint32_t block_count = feature_blocks;
	std::array<Block, feature_blocks> blocks = {};
};
using Features = FeatureMessage<ethtool_get_features_block>;
struct FeatureNames {
	std::uint32_t command = ETHTOOL_GSTRINGS, set = ETH_SS_FEATURES, count = 0;
	std::array<std::array<char, ETH_GSTRING_LEN>, feature_limit> names = {};
};

// Sends ioctls about one interface. A failed call leaves its reason in errno.
class Device {
public:
	explicit Device(const std::string &name) : socket_(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0))
	{
		if (name.size() < IFNAMSIZ)
			name.copy(request.ifr_name, name.size());
	}
	[[nodiscard]] bool call(unsigned long code)
	{
		return ioctl(socket_.get(), code, &request) == 0;
	}
	[[nodiscard]] bool ethtool(void *message)
	{
		request.ifr_data = static_cast<char *>(message);
		return ioctl(socket_.get(), SIOCETHTOOL, &request) >= 0;
	}

	ifreq request{};

private:
	Fd socket_;
};

// The kernel numbers the features alike for all interfaces, but not in all versions.
std::optional<std::size_t> feature_number(std::string_view name)
{
	static const FeatureNames known = [] {
		FeatureNames names;
		(void)Device("lo").ethtool(&names);
		return names;
	}();
	for (std::size_t i = 0; i < std::min<std::size_t>(known.count, feature_limit); i++)
		if (name == known.names[i].data())
			return i;
	return {};
}

Features read_features(Device &device)
{
	Features features{ETHTOOL_GFEATURES};
	(void)device.ethtool(&features);
	return features;
}

Offload offload_in(const Features &features, std::string_view name)
{
	const auto number = feature_number(name);
	if (!number)
		return Offload::off;
	const ethtool_get_features_block &block = features.blocks[*number / features_per_block];
	const std::uint32_t bit = 1U << *number % features_per_block;
	if (!(block.active & bit))
		return Offload::off;
	return block.available & bit ? Offload::on : Offload::fixed_on;
}

bool write_offload(Device &device, const NicSetting &setting)
{
	const auto number = feature_number(setting.name);
	errno = EOPNOTSUPP;
	if (!number)
		return false;
	FeatureMessage<ethtool_set_features_block> change{ETHTOOL_SFEATURES};
	change.block_count = read_features(device).block_count; // The kernel accepts only its own count.
	const std::uint32_t bit = 1U << *number % features_per_block;
	change.blocks[*number / features_per_block] = {.valid = bit,
						       .requested = setting.value == "on" ? bit : 0};
	return device.ethtool(&change);
}

ethtool_channels read_channels(Device &device)
{
	ethtool_channels channels{.cmd = ETHTOOL_GCHANNELS};
	return device.ethtool(&channels) ? channels : ethtool_channels{};
}

bool write_value(Device &device, const NicSetting &setting)
{
	std::istringstream value(setting.value);
	if (setting.name == setting_mtu) {
		value >> device.request.ifr_mtu;
		return device.call(SIOCSIFMTU);
	}
	if (const std::uint16_t attribute = link_attribute_of(setting.name)) {
		std::uint32_t number = 0;
		value >> number;
		(void)netlink::ask(
			netlink::link_request(RTM_SETLINK, setting.interface).put(attribute, number));
		return true;
	}
	if (setting.name != setting_channels)
		return write_offload(device, setting);
	ethtool_channels channels = read_channels(device);
	channels.cmd = ETHTOOL_SCHANNELS;
	value >> channels.rx_count >> channels.tx_count >> channels.combined_count;
	return device.ethtool(&channels);
}

void inspect_stacking(Nic &nic)
{
	if (nic.driver == "veth") // It names its peer as its lower interface.
		return;
	nic.lower = lower_interfaces(nic.index);
	nic.vlan_of = vlan_of(nic.name);
	constexpr std::array<std::string_view, 5> stacked_drivers = {"bonding", "team", "bridge", "macvlan",
								     "802.1Q VLAN Support"};
	nic.is_stacked = !nic.lower.empty() || std::ranges::count(stacked_drivers, nic.driver) > 0;
	for (const std::string &name : nic.lower)
		if (Device device(name); offload_in(read_features(device), setting_lro) == Offload::on)
			nic.lower_with_lro.push_back(name);
}

} // namespace

std::vector<NicSetting> big_tcp_changes(const Nic &nic)
{
	std::vector<std::string> names = nic.lower;
	names.push_back(nic.name);
	std::vector<NicSetting> changes;
	for (const std::string &name : names)
		(void)netlink::ask(netlink::link_request(RTM_GETLINK, name), [&](const netlink::Message
											 &link) {
			const auto attributes = link.attributes<ifinfomsg>();
			for (const char *setting : {setting_gro_ipv4_size, setting_gro_size})
				if (attributes.u32(link_attribute_of(setting)) > ip_packet_limit_bytes)
					changes.push_back({name, setting, text(ip_packet_limit_bytes)});
		});
	return changes;
}

std::string Channels::value() const
{
	return text(rx, ' ', tx, ' ', combined);
}

std::optional<Nic> inspect_nic(const std::string &name, const std::optional<Nic> &known)
{
	Device device(name);
	if (!device.call(SIOCGIFINDEX))
		return {};
	const auto index = static_cast<std::uint32_t>(device.request.ifr_ifindex);
	if (!device.call(SIOCGIFMTU))
		return {};
	const auto mtu_bytes = static_cast<std::uint32_t>(device.request.ifr_mtu);
	const bool is_known = known && known->index == index && known->mtu_bytes == mtu_bytes;
	Nic nic = is_known ? *known : Nic{.name = name, .index = index, .mtu_bytes = mtu_bytes};
	if (!device.call(SIOCGIFHWADDR))
		return {};
	const auto link_type = device.request.ifr_hwaddr.sa_family;
	nic.is_ethernet = link_type == ARPHRD_ETHER;
	if (nic.is_ethernet)
		std::memcpy(nic.mac.data(), device.request.ifr_hwaddr.sa_data, nic.mac.size());
	nic.is_running = device.call(SIOCGIFFLAGS) && (device.request.ifr_flags & IFF_RUNNING) != 0;
	const Features features = read_features(device);
	nic.lro = offload_in(features, setting_lro);
	nic.hardware_gro = offload_in(features, setting_hardware_gro);
	nic.vlan = offload_in(features, setting_vlan);
	nic.service_vlan = offload_in(features, setting_service_vlan);
	const ethtool_channels channels = read_channels(device);
	nic.channels = {channels.rx_count, channels.tx_count, channels.combined_count};
	nic.channels_max = {channels.max_rx, channels.max_tx, channels.max_combined};
	if (!nic.is_stacked) // It needs generic mode anyway, and the kernel lists the qdiscs of all
			     // interfaces.
		nic.shaper = shaper_of(index);
	if (is_known && nic.driver == "veth" &&
	    nic.is_running) // Its features follow the settings of its peer.
		if (const auto xdp = xdp_features(index))
			nic.xdp = xdp;
	if (!is_known) {
		if (ethtool_drvinfo driver{.cmd = ETHTOOL_GDRVINFO}; device.ethtool(&driver))
			nic.driver = driver.driver;
		nic.xdp = xdp_features(index);
		inspect_stacking(nic);
		// Other tunnels keep an outer header in front of the packet.
		nic.is_layer3 =
			link_type == ARPHRD_PPP ||
			(link_type == ARPHRD_NONE && (nic.driver == "tun" || nic.driver == "wireguard"));
	}
	return nic;
}

Result<std::string> read_setting(const std::string &interface, const std::string &name)
{
	Device device(interface);
	if (!device.call(SIOCGIFMTU))
		return fail(ErrorKind::not_found, text("interface ", interface, " does not exist"));
	if (name == setting_mtu)
		return text(device.request.ifr_mtu);
	if (const std::uint16_t attribute = link_attribute_of(name)) {
		std::uint32_t value = 0;
		(void)netlink::ask(netlink::link_request(RTM_GETLINK, interface),
				   [&](const netlink::Message &link) {
					   value = link.attributes<ifinfomsg>().u32(attribute);
				   });
		return text(value);
	}
	if (name != setting_channels)
		return offload_in(read_features(device), name) == Offload::off ? "off" : "on";
	const ethtool_channels channels = read_channels(device);
	return Channels{channels.rx_count, channels.tx_count, channels.combined_count}.value();
}

Result<> write_setting(const NicSetting &setting)
{
	Device device(setting.interface);
	const int error = write_value(device, setting) ? 0 : errno;
	const auto now = NW_TRY(read_setting(setting.interface, setting.name));
	if (now == setting.value)
		return {};
	return fail(error == EPERM ? ErrorKind::forbidden : ErrorKind::unavailable,
		    text("cannot set ", setting.name, " of ", setting.interface, " to ", setting.value, ": ",
			 error ? std::strerror(error) : "the driver keeps the old value"));
}

bool receives_partial_checksums(const Nic &nic)
{
	return nic.driver == "veth" || nic.driver == "virtio_net" || nic.driver == "tun";
}

} // namespace neuwerk::dataplane
