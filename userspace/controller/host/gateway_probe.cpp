// Probes gateways, and derives their state from the replies.
#include "controller/host/gateway_probe.h"

#include <algorithm>

namespace neuwerk::daemon {

GatewayProbe::Gateway &GatewayProbe::find(std::uint32_t interface_index, Address address)
{
	const auto known = std::ranges::find_if(gateways_, [&](const Gateway &gateway) {
		return gateway.interface_index == interface_index && gateway.address == address;
	});
	if (known != gateways_.end())
		return *known;
	Gateway &place = gateways_[oldest_++ % gateway_limit];
	place = {.interface_index = interface_index, .address = address};
	return place;
}

Result<NeighbourState> GatewayProbe::neighbour(std::uint32_t interface_index, Address address)
{
	constexpr Duration timer_jitter = std::chrono::milliseconds(5); // A probe must not miss its tick.
	const std::scoped_lock lock(mutex_);
	Gateway &gateway = find(interface_index, address);
	const Instant now = now_();
	if (now + timer_jitter < gateway.usable_until)
		return NeighbourState::usable;
	const auto entry = NW_TRY(arp_.lookup(interface_index, address));
	if (entry.is_fixed) {
		gateway.usable_until = now + period;
		return NeighbourState::usable;
	}
	const bool is_answered = gateway.asked == Instant{} || entry.confirmed_ago <= now - gateway.asked;
	if (is_answered)
		gateway.asked = {};
	const bool is_silent = !is_answered && now + timer_jitter - gateway.asked >= reply_timeout;
	if (now + timer_jitter >= gateway.next) {
		arp_.ask(interface_index, address, is_silent);
		if (is_answered)
			gateway.asked = now;
		gateway.next = now + (is_answered ? period : pause);
		if (is_answered && entry.has_mac)
			gateway.usable_until = gateway.next;
	}
	if (is_silent)
		return NeighbourState::failed;
	return entry.has_mac ? NeighbourState::usable : NeighbourState::resolving;
}

Routes &probed_routes()
{
	static GatewayProbe probe(kernel_routes(), kernel_arp_table(), std::chrono::steady_clock::now);
	return probe;
}

} // namespace neuwerk::daemon
