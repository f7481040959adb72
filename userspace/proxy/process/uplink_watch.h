// Resets the connections whose route has moved to another uplink, or whose uplink was created again.
#pragma once

#include "base/netlink/netlink.h"
#include "proxy/flows.h"
#include "proxy/live_policy/live_policy.h"

namespace neuwerk::proxy {

class UplinkWatch {
public:
	[[nodiscard]] static Result<UplinkWatch> open();

	// Call it once a second.
	void check(Flows &flows, const inspection::LivePolicy &policy);

private:
	netlink::Socket changes_;
	int checks_left_ = 0;
};

} // namespace neuwerk::proxy
