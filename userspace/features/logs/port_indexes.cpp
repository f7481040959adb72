// Asks the kernel for a route only if a side has several ports.
#include "features/logs/port_indexes.h"

#include <net/if.h>

#include <algorithm>

namespace neuwerk::daemon {

void PortIndexes::refresh()
{
	expires_ = clock_.now() + lifetime;
	routed_.clear();
	inside_.clear();
	outside_.clear();
	for (const dataplane::PortSpec &port : ports_) {
		const std::uint32_t index = if_nametoindex(port.interface.c_str());
		if (port.side != NW_SIDE_OUTSIDE)
			inside_.push_back(index);
		if (port.side != NW_SIDE_INSIDE)
			outside_.push_back(index);
	}
}

std::uint32_t PortIndexes::find(const Endpoint &source, const Endpoint &destination, std::uint8_t protocol,
				bool is_inside)
{
	const std::scoped_lock lock(mutex_);
	if (clock_.now() >= expires_ || routed_.size() == route_limit_count)
		refresh();
	const std::vector<std::uint32_t> &side = is_inside ? inside_ : outside_;
	if (side.size() < 2)
		return side.empty() ? 0 : side.front();
	const auto [known, is_new] = routed_.try_emplace(
		{source.address, destination.address, protocol, std::min(source.port, destination.port)});
	if (is_new)
		known->second = router_.route({source.address, destination.address, 0, protocol, source.port,
					       destination.port})
					.value_or(routing::ForwardedRoute())
					.hop.ifindex;
	return std::ranges::count(side, known->second) != 0 ? known->second : side.front();
}

} // namespace neuwerk::daemon
