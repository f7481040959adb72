// Resets the connections whose route has moved, or whose uplink was created again. An idle connection first
// waits for its route to return.
#pragma once

#include "proxy/flows.h"
#include "proxy/process/client_routes.h"

namespace neuwerk::proxy {

class UplinkWatch {
public:
	[[nodiscard]] static Result<UplinkWatch> open();

	// Call it once a second.
	void check(Flows &flows, ClientRoutes &routes);

private:
	struct Loss {
		int checks;
		std::uint64_t sent_bytes; // at the first of them
	};

	netlink::Socket changes_;
	int checks_left_ = 0;
	std::map<int, Loss> losses_; // by socket
};

} // namespace neuwerk::proxy
