// Runs a task on an event loop whenever the kernel reports a change of this network namespace.
#pragma once

#include "base/event_loop.h"
#include "base/netlink/netlink.h"

#include <linux/rtnetlink.h>

namespace neuwerk::daemon {

class HostWatch {
public:
	static constexpr std::uint32_t links_and_addresses =
		RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
	static constexpr std::uint32_t rules = RTMGRP_IPV4_RULE | netlink::group_bit(RTNLGRP_IPV6_RULE);
	static constexpr std::uint32_t routes =
		RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE | netlink::group_bit(RTNLGRP_NEXTHOP);
	static constexpr std::uint32_t settings = netlink::group_bit(RTNLGRP_IPV4_NETCONF);

	// The first change runs `task` at once. Further ones within `pause` run it once more, at the end of
	// the pause, so that a routing daemon cannot keep the loop busy. A slow task lengthens the pause.
	// Call it as EventLoop::on_readable().
	[[nodiscard]] Result<> start(EventLoop &loop, std::uint32_t groups, Duration pause,
				     std::function<void()> task, int protocol = NETLINK_ROUTE);

private:
	void run();

	EventLoop *loop_ = nullptr;
	netlink::Socket socket_;
	Duration pause_{};
	std::function<void()> task_;
	bool is_pausing_ = false, is_due_ = false;
};

} // namespace neuwerk::daemon
