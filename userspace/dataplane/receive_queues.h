// Counts the receive queues of an interface, combined or not. The poller needs a socket on each.
#pragma once

#include "base/fd.h"

#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cstdint>
#include <cstring>
#include <filesystem>
#include <string>
#include <system_error>

namespace neuwerk::dataplane {

struct ReceiveQueues {
	std::uint32_t count = 1;
	bool is_combined = false; // each is a pair with a transmit queue, which `ethtool -L` counts together
	std::uint32_t transmit_count = 1; // The kernel silently drops what a socket on a later queue sends.
};

// DPDK's limit on devices. A port with combined queues takes one, and any other port one for each queue.
inline constexpr std::uint32_t poller_device_limit = 32;

// Queries the driver. If that fails (a bond, vmxnet3), counts the queues that the kernel lists.
[[nodiscard]] inline ReceiveQueues receive_queues(const std::string &interface)
{
	ethtool_channels channels{};
	channels.cmd = ETHTOOL_GCHANNELS;
	ifreq question{};
	std::strncpy(question.ifr_name, interface.c_str(), IFNAMSIZ - 1);
	question.ifr_data = reinterpret_cast<char *>(&channels);
	const Fd socket_fd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	if (ioctl(socket_fd.get(), SIOCETHTOOL, &question) == 0 &&
	    channels.rx_count + channels.combined_count > 0)
		return {channels.rx_count + channels.combined_count, channels.rx_count == 0,
			channels.tx_count + channels.combined_count};
	ReceiveQueues listed{0, false, 0};
	std::error_code code;
	for (const auto &entry :
	     std::filesystem::directory_iterator("/sys/class/net/" + interface + "/queues", code)) {
		listed.count += entry.path().filename().string().starts_with("rx-");
		listed.transmit_count += entry.path().filename().string().starts_with("tx-");
	}
	return listed.count ? listed : ReceiveQueues{};
}

} // namespace neuwerk::dataplane
