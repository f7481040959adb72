// The next-hop array over a span of entries: pure bookkeeping; the kernel is behind an interface.
#include "dataplane/poller/next_hops.h"

#include "policy/model/abi_address.h"
#include "path/line.h"

#include <algorithm>
#include <bit>
#include <cstring>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint64_t idle_limit_ns = 300'000'000'000;
constexpr int tidy_entries = 256; // per call
// A layer-3 port has one next hop, under this address.
constexpr Address tunnel_peer = ipv4(0xffffffff);

std::uint32_t hash_of(Neighbour neighbour)
{
	std::uint64_t key = neighbour.ifindex;
	for (const __be32 word_be : model::to_abi(neighbour.address).word_be)
		key = std::rotl(key * 0x9e3779b97f4a7c15ull, 32) ^ word_be;
	return static_cast<std::uint32_t>(key * 0x9e3779b97f4a7c15ull >> 40); // multiplicative, Knuth 6.4
}

} // namespace

NextHopTable::NextHopTable(std::span<nw_next_hop> hops, std::span<nw_address> ipv6_neighbours,
			   const nw_config &config, Kernel &kernel)
    : hops_(hops), ipv6_neighbours_(ipv6_neighbours), config_(config), kernel_(kernel), uses_(hops.size()),
      slots_(slot_count)
{
	free_.reserve(hops.size());
	for (std::uint8_t port = 0; port < config.port_count; port++) {
		PortState &state = ports_[port];
		state.ifindex = config.port[port].ifindex;
		std::memcpy(state.link.mac.data(), config.port[port].mac, sizeof(Mac));
		state.link.mtu_bytes = config.port[port].mtu_bytes;
		state.link.is_up = true;
	}
	adopt();
}

// A half-written entry keeps its name: it is written with the entry's first use, before a line can name it. A
// port that was made anew has another ifindex, and the neighbours that it had.
void NextHopTable::adopt()
{
	for (std::size_t i = hops_.size() - 1; i > 0; i--) {
		const auto index = static_cast<std::uint16_t>(i);
		nw_next_hop hop = hops_[index];
		if (hop.port < config_.port_count && !port_of(hop.ifindex))
			hop.ifindex = ports_[hop.port].ifindex;
		const auto port = port_of(hop.ifindex);
		const Address address = neighbour_of(index).address;
		const bool is_known = hop.sequence != 0 && !address.is_unspecified() && port == hop.port &&
				      slots_[slot_of({hop.ifindex, address})] == 0;
		if (!is_known) {
			free_.push_back(index);
			continue;
		}
		has_met_ipv6_ |= !address.is_ipv4();
		const Link &link = ports_[hop.port].link;
		hop.mtu_bytes = hop.sequence & 1 || hop.mtu_bytes == 0 ? 0 : link.mtu_bytes;
		std::memcpy(hop.source_mac, link.mac.data(), link.mac.size());
		set(index, hop);
		name(index);
		doubt(index);
	}
}

bool NextHopTable::has_lost_port() const
{
	for (std::uint8_t port = 0; port < config_.port_count; port++)
		if (config_.port[port].ifindex != ports_[port].ifindex && !is_layer3(port))
			return true;
	return false;
}

std::optional<std::uint8_t> NextHopTable::port_of(std::uint32_t ifindex) const
{
	for (std::uint8_t port = 0; port < config_.port_count; port++)
		if (ports_[port].ifindex == ifindex && ifindex != 0)
			return port;
	return {};
}

// A redial creates the interface again. Its next hop keeps the index, so its flows continue.
void NextHopTable::follow_layer3_port(std::uint8_t port)
{
	const std::uint32_t ifindex = nw_load(&config_.port[port].ifindex);
	if (!is_layer3(port) || ifindex == ports_[port].ifindex)
		return;
	if (const std::uint16_t index = slots_[slot_of({ports_[port].ifindex, tunnel_peer})]) {
		const Use use = uses_[index];
		nw_next_hop hop = hops_[index];
		hop.ifindex = ifindex;
		unname(index);
		set(index, hop);
		name(index);
		uses_[index] = use;
	}
	ports_[port].ifindex = ifindex;
	ports_[port].is_doubted = true;
	on_routes_changed();
}

std::optional<Neighbour> NextHopTable::route_through(const Address &address, std::uint8_t port)
{
	if (is_layer3(port))
		return Neighbour{ports_[port].ifindex, tunnel_peer};
	const int external = std::countr_one(config_.port[port].foreign_externals);
	const bool has_source = address.is_ipv4() && external < config_.external_count;
	return kernel_.route_through(address, ports_[port].ifindex,
				     has_source ? model::from_abi(config_.external[external]) : Address());
}

std::uint16_t NextHopTable::resolve(const Address &address)
{
	return look_up(address, any_port).index;
}

std::uint16_t NextHopTable::resolve_through(const Address &address, std::uint8_t port)
{
	return look_up(address, port).index;
}

std::uint16_t NextHopTable::resolve_flow(const nw_flow_line &flow, bool is_reply, std::uint8_t port)
{
	return rules_.has_selective_rules()
		       ? look_up_flow(flow, is_reply, port).index
		       : look_up(model::from_abi(is_reply ? flow.inside : flow.remote), any_port).index;
}

bool NextHopTable::is_diverted(const nw_flow_line &flow, std::uint8_t port)
{
	return look_up_flow(flow, false, port).outcome == routing::Outcome::refused;
}

NextHopTable::Cached NextHopTable::look_up_flow(const nw_flow_line &flow, bool is_reply, std::uint8_t port)
{
	routing::Packet packet{model::from_abi(flow.inside), model::from_abi(flow.remote),
			       ports_[port % NW_PORT_LIMIT].ifindex, flow.protocol};
	if (flow.protocol == NW_PROTOCOL_TCP || flow.protocol == NW_PROTOCOL_UDP) {
		packet.source_port = NW_HOST16(flow.inside_port_be);
		packet.destination_port = NW_HOST16(flow.remote_port_be);
	}
	if (is_reply) {
		std::swap(packet.source, packet.destination);
		std::swap(packet.source_port, packet.destination_port);
	}
	Cached last;
	const auto decision = rules_.route(packet, [&](std::uint32_t mark) {
		last = look_up(packet.destination, mark == 0 ? any_port : mark);
		return last.outcome;
	});
	last.outcome = decision.outcome;
	return last;
}

const NextHopTable::Cached &NextHopTable::look_up(const Address &address, std::uint32_t scope)
{
	Cached &cached = cache_[hash_of({scope, address}) % cache_lines];
	if (!cached.is_valid || cached.address != address || cached.scope != scope) {
		cached = {address, scope};
		fill(cached);
	}
	if (cached.index != 0 && hops_[cached.index].mtu_bytes == 0)
		want(cached.index);
	return cached;
}

// Only the tables of routing rules are expected to lack a route, so only their misses are cached. A route
// through an interface that is no data port counts as refused.
void NextHopTable::fill(Cached &cached)
{
	const Address address = cached.address;
	has_met_ipv6_ |= !address.is_ipv4();
	std::optional<Neighbour> neighbour;
	if (cached.scope < any_port) {
		neighbour = route_through(address, static_cast<std::uint8_t>(cached.scope));
	} else {
		const auto [outcome, hop] =
			kernel_.route(address, cached.scope == any_port ? 0 : cached.scope);
		cached.outcome = outcome;
		cached.is_valid = outcome == routing::Outcome::missing && cached.scope != any_port;
		if (outcome == routing::Outcome::routed)
			neighbour = {hop.ifindex, hop.gateway.is_unspecified() ? address : hop.gateway};
	}
	if (neighbour && !port_of(neighbour->ifindex))
		cached.outcome = routing::Outcome::refused;
	cached.index = neighbour ? index_of(*neighbour) : 0;
	if (cached.index == 0)
		return;
	has_met_ipv6_ |= !neighbour->address.is_ipv4(); // an IPv4 route may have an IPv6 gateway
	uses_[cached.index].is_gateway |= neighbour->address != address;
	cached.is_valid = true;
}

Address NextHopTable::masquerade_address(std::uint16_t index, const Address &remote)
{
	PortState &port = ports_[hops_[index].port];
	if (!port.addresses)
		port.addresses = kernel_.ipv4_addresses(port.ifindex);
	const Address neighbour = neighbour_of(index).address;
	return netlink::masquerade_address(
		*port.addresses, neighbour.is_ipv4() && neighbour != tunnel_peer ? neighbour : remote);
}

std::uint16_t NextHopTable::index_of(Neighbour neighbour)
{
	const auto port = port_of(neighbour.ifindex);
	if (!port || neighbour.address.is_unspecified())
		return 0;
	if (is_layer3(*port))
		neighbour.address = tunnel_peer;
	if (const std::uint16_t known = slots_[slot_of(neighbour)])
		return known;
	if (free_.empty())
		return 0;
	const std::uint16_t index = free_.back();
	free_.pop_back();
	nw_next_hop hop{};
	hop.port = *port;
	if (neighbour.address.is_ipv4())
		hop.address_be = NW_BE32(neighbour.address.to_ipv4());
	else
		ipv6_neighbours_[index] = model::to_abi(neighbour.address);
	hop.ifindex = neighbour.ifindex;
	std::memcpy(hop.source_mac, ports_[*port].link.mac.data(), sizeof(hop.source_mac));
	set(index, hop);
	name(index);
	read(index);
	return index;
}

Neighbour NextHopTable::neighbour_of(std::uint16_t index) const
{
	const nw_next_hop &hop = hops_[index];
	return {hop.ifindex, hop.address_be != 0 ? ipv4(NW_HOST32(hop.address_be))
						 : model::from_abi(ipv6_neighbours_[index])};
}

std::uint32_t NextHopTable::slot_of(Neighbour neighbour) const
{
	std::uint32_t slot = hash_of(neighbour) % slot_count;
	while (slots_[slot] != 0 && neighbour_of(slots_[slot]) != neighbour)
		slot = (slot + 1) % slot_count;
	return slot;
}

void NextHopTable::name(std::uint16_t index)
{
	slots_[slot_of(neighbour_of(index))] = index;
	uses_[index].is_named = true;
	unresolved_ += hops_[index].mtu_bytes == 0;
}

// Knuth 6.4, algorithm R: entries behind the hole move up when the hole lies between their home and them.
void NextHopTable::unname(std::uint16_t index)
{
	std::uint32_t hole = slot_of(neighbour_of(index));
	for (std::uint32_t slot = (hole + 1) % slot_count; slots_[slot] != 0;
	     slot = (slot + 1) % slot_count) {
		const std::uint32_t home = hash_of(neighbour_of(slots_[slot])) % slot_count;
		if ((slot + slot_count - home) % slot_count >= (slot + slot_count - hole) % slot_count) {
			slots_[hole] = slots_[slot];
			hole = slot;
		}
	}
	slots_[hole] = 0;
	// It may stand in a list still, which then strikes it out.
	uses_[index] = {.is_doubted = uses_[index].is_doubted, .is_missed = uses_[index].is_missed};
	unresolved_ -= hops_[index].mtu_bytes == 0;
}

bool NextHopTable::hold(std::uint16_t index)
{
	if (index == 0 || index >= uses_.size() || !uses_[index].is_named)
		return false;
	uses_[index].holders++;
	uses_[index].idle_since_ns = 0;
	return true;
}

void NextHopTable::release(std::uint16_t index)
{
	if (index < uses_.size() && uses_[index].holders > 0)
		uses_[index].holders--;
}

// Stores as in a flow line: odd, every word with release, even (path/line.h).
void NextHopTable::set(std::uint16_t index, const nw_next_hop &hop)
{
	nw_next_hop &place = hops_[index];
	if (uses_[index].is_named) {
		const bool was_usable = place.mtu_bytes != 0, is_usable = hop.mtu_bytes != 0;
		unresolved_ += was_usable && !is_usable;
		unresolved_ -= !was_usable && is_usable;
		resolved_count_ += !was_usable && is_usable;
	}

	const std::uint32_t odd = place.sequence | 1;
	__atomic_store_n(&place.sequence, odd, __ATOMIC_RELAXED);
	nw_next_hop next = hop;
	next.sequence = odd;
	const auto *from = reinterpret_cast<const nw_word *>(&next);
	auto *to = reinterpret_cast<nw_word *>(&place);
	for (int word = 0; word < NW_NEXT_HOP_WORDS; word++)
		__atomic_store_n(&to[word], from[word], __ATOMIC_RELEASE);
	__atomic_store_n(&place.sequence, odd + 1 == 0 ? 2 : odd + 1, __ATOMIC_RELEASE);
}

void NextHopTable::on_routes_changed()
{
	routes_changed_ns_ = kernel_.now_ns();
	route_epoch_++;
	cache_.fill({});
}

void NextHopTable::set_rules(routing::RuleSet rules)
{
	rules_ = std::move(rules);
	on_routes_changed();
}

void NextHopTable::tidy(std::uint64_t now_ns)
{
	for (int i = 0; i < tidy_entries; i++) {
		hand_ = hand_ + 1 < uses_.size() ? hand_ + 1 : 1;
		Use &use = uses_[hand_];
		if (use.is_named)
			doubt(static_cast<std::uint16_t>(hand_));
		if (!use.is_named || use.holders != 0)
			continue;
		if (use.idle_since_ns == 0) {
			use.idle_since_ns = now_ns;
			continue;
		}
		if (now_ns - use.idle_since_ns < idle_limit_ns)
			continue;
		const auto index = static_cast<std::uint16_t>(hand_);
		kernel_.forget(neighbour_of(index));
		unname(index);
		ipv6_neighbours_[index] = {};
		set(index, {});
		free_.insert(free_.begin(), index); // the longest unused index is used last
		on_routes_changed();                // the cache may name it
	}
}

} // namespace neuwerk::dataplane
