// Updates the next-hop table when ports or neighbours change or stop responding.
//
// If the kernel has no MAC for a neighbour:
//  1. The last MAC stays in use for trust_ns, which covers most flushes, lease changes and short outages.
//  2. The neighbour is solicited at once, or after 50 ms if that MAC is in use. While flows use it, retries
//     follow at intervals that double up to longest_pause_ns.
//  3. As soon as the kernel has a MAC, that one is used.
#include "dataplane/poller/next_hops.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

namespace neuwerk::dataplane {

namespace {

constexpr std::size_t reads_per_look = 256;
constexpr std::uint64_t ns_per_s = 1'000'000'000;
// neuwerkd is notified of an address together with the poller. It updates the maps a little later, which does
// not wake the poller.
constexpr std::uint64_t address_settles_ns = ns_per_s;
constexpr std::uint64_t price_ns = ns_per_s / NextHopTable::asks_per_second; // of one solicitation
constexpr std::uint64_t never = std::numeric_limits<std::uint64_t>::max();
// A route may lead to a neighbour that is not resolved yet: flows follow it when it is.
constexpr std::uint64_t route_settles_ns = 5 * ns_per_s;

} // namespace

void NextHopTable::doubt(std::uint16_t index)
{
	if (!std::exchange(uses_[index].is_doubted, true))
		doubted_.push_back(index);
}

void NextHopTable::doubt(Neighbour neighbour)
{
	if (const std::uint16_t index = slots_[slot_of(neighbour)])
		doubt(index);
}

void NextHopTable::doubt_link(std::uint32_t ifindex)
{
	if (const auto port = port_of(ifindex))
		ports_[*port].is_doubted = true;
}

void NextHopTable::doubt_everything()
{
	for (PortState &port : ports_)
		port.is_doubted = true;
	for (std::size_t i = 1; i < uses_.size(); i++)
		if (uses_[i].is_named)
			doubt(static_cast<std::uint16_t>(i));
	on_routes_changed();
}

void NextHopTable::look()
{
	for (std::uint8_t port = 0; port < config_.port_count; port++) {
		follow_layer3_port(port);
		if (std::exchange(ports_[port].is_doubted, false))
			read_link(ports_[port]);
	}
	for (std::size_t i = 0; i < reads_per_look && !doubted_.empty(); i++) {
		const std::uint16_t index = doubted_.back();
		doubted_.pop_back();
		uses_[index].is_doubted = false;
		if (uses_[index].is_named)
			read(index);
	}
	const std::uint64_t now_ns = kernel_.now_ns();
	std::uint64_t next_ns = doubted_.empty() ? never : now_ns;
	std::erase_if(missed_, [&](std::uint16_t index) { return !care_for(index, now_ns, next_ns); });
	if (now_ns - routes_changed_ns_ < address_settles_ns)
		next_ns = std::min(next_ns, now_ns + first_pause_ns);
	if (next_ns != never)
		kernel_.wake_at(next_ns);
}

// A link change also affects the neighbours. The kernel deletes them when the link loses its carrier or its
// last address, and solicits none until that returns.
void NextHopTable::read_link(PortState &port)
{
	port.addresses.reset();
	Link now = kernel_.link(port.ifindex).value_or(Link{port.link.mac, port.link.mtu_bytes, false});
	now.mtu_bytes = std::min<std::uint16_t>(now.mtu_bytes, NW_MTU_MAX_BYTES);
	const bool is_changed = std::exchange(port.link, now) != now;
	for (std::size_t i = 1; i < uses_.size(); i++) {
		const auto index = static_cast<std::uint16_t>(i);
		if (!uses_[i].is_named || hops_[i].ifindex != port.ifindex)
			continue;
		nw_next_hop hop = hops_[i];
		std::memcpy(hop.source_mac, now.mac.data(), now.mac.size());
		if (hop.mtu_bytes != 0)
			hop.mtu_bytes = now.mtu_bytes;
		if (std::memcmp(&hop, &hops_[i], sizeof(hop)) != 0)
			set(index, hop);
		uses_[i].pause_ns = 0;
		uses_[i].next_ask_ns = 0;
		doubt(index);
	}
	if (is_changed) // the kernel does not report the routes that go with a link
		on_routes_changed();
}

void NextHopTable::read(std::uint16_t index)
{
	const Neighbour neighbour = neighbour_of(index);
	const bool is_up = ports_[hops_[index].port].link.is_up;
	if (is_up && is_layer3(hops_[index].port))
		return find(index, {});
	const auto known = is_up ? kernel_.neighbour(neighbour) : std::nullopt;
	if (!known)
		return lose(index);
	find(index, known->mac);
	if (!known->is_kept)
		kernel_.manage(neighbour);
}

void NextHopTable::find(std::uint16_t index, const Mac &mac)
{
	uses_[index].lost_ns = 0;
	uses_[index].pause_ns = 0;
	uses_[index].next_ask_ns = 0;
	nw_next_hop hop = hops_[index];
	const bool was_usable = hop.mtu_bytes != 0;
	hop.mtu_bytes = ports_[hop.port].link.mtu_bytes;
	std::memcpy(hop.destination_mac, mac.data(), mac.size());
	if (std::memcmp(&hop, &hops_[index], sizeof(hop)) != 0)
		set(index, hop);
	if (!was_usable && kernel_.now_ns() - routes_changed_ns_ < route_settles_ns)
		route_epoch_++;
}

void NextHopTable::lose(std::uint16_t index)
{
	Use &use = uses_[index];
	if (use.lost_ns == 0) {
		use.lost_ns = kernel_.now_ns();
		// Wait while the MAC is in use, because `ip neigh flush` repeats until it finds no entry.
		use.next_ask_ns = hops_[index].mtu_bytes != 0 ? use.lost_ns + first_pause_ns : 0;
	}
	if (!std::exchange(use.is_missed, true))
		missed_.push_back(index);
}

// Solicits a neighbour for a packet right away, because the next periodic check may be far off.
void NextHopTable::want(std::uint16_t index)
{
	uses_[index].asks_left = asks_without_flow;
	lose(index);
	std::uint64_t next_ns = never;
	if (care_for(index, kernel_.now_ns(), next_ns) && next_ns != never)
		kernel_.wake_at(next_ns);
}

// Returns false if the neighbour is resolved or unused. Lowers `next_ns` to the time of its next check.
bool NextHopTable::care_for(std::uint16_t index, std::uint64_t now_ns, std::uint64_t &next_ns)
{
	Use &use = uses_[index];
	const nw_next_hop &hop = hops_[index];
	const bool is_trusted = hop.mtu_bytes != 0 && now_ns - use.lost_ns < trust_ns;
	if (use.is_named && use.lost_ns != 0 && hop.mtu_bytes != 0 && !is_trusted) {
		nw_next_hop silent = hop;
		silent.mtu_bytes = 0;
		set(index, silent);
	}
	const bool is_wanted = use.holders != 0 || use.asks_left != 0;
	if (!use.is_named || use.lost_ns == 0 || !(is_wanted || is_trusted)) {
		use.is_missed = false;
		return false;
	}
	if (is_trusted)
		next_ns = std::min(next_ns, use.lost_ns + trust_ns);
	if (!is_wanted || !ports_[hop.port].link.is_up)
		return true; // a link that comes up is reported
	if (now_ns >= use.next_ask_ns && may_ask(use, now_ns)) {
		use.asks_left -= use.asks_left != 0;
		use.pause_ns = std::clamp(2 * use.pause_ns, first_pause_ns, longest_pause_ns);
		// With many unresolved neighbours, the interval grows so that each is solicited.
		use.next_ask_ns =
			now_ns + std::max(use.pause_ns, use.is_gateway ? 0 : missed_.size() * price_ns);
		kernel_.manage(neighbour_of(index));
	}
	next_ns = std::min(next_ns, std::max(use.next_ask_ns, now_ns + price_ns));
	return true;
}

bool NextHopTable::may_ask(const Use &use, std::uint64_t now_ns)
{
	if (use.is_gateway)
		return true;
	if (asks_paid_until_ns_ > now_ns + (ask_burst - 1) * price_ns)
		return false;
	asks_paid_until_ns_ = std::max(asks_paid_until_ns_, now_ns) + price_ns;
	return true;
}

} // namespace neuwerk::dataplane
