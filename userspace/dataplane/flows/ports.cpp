// Port choice by looking into the flow table, and one counter per remote.
#include "dataplane/flows/ports.h"

#include "path/flow.h"
#include "path/parse.h"
#include "path/track.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace neuwerk::dataplane {

namespace {

// A remote with so many flows has a map of its ports until it has less than half of them, so there are at
// most as many maps as this fits into the table's lines (two per flow).
constexpr std::uint32_t mapped_flow_count = 8192;

// When less than this part of the ports is free, flows take over those of their host's own closed ones: the
// rest is for who has none.
constexpr std::uint32_t scarce_part = 16;

// Ports that one call of giving_way looks at: for the best choice, and for any.
constexpr std::uint32_t best_walk_ports = 64;
constexpr std::uint32_t walk_limit_ports = 256;

// Ticks of silence after which nothing of a closed connection is under way; and after which an RST that
// nobody contradicted counts as true where ports are short.
constexpr std::uint32_t closed_rest_ticks = 2;
constexpr std::uint32_t reset_rest_ticks = 10;

} // namespace

bool gives_way(const nw_flow_line &out, const nw_flow_line &in, std::uint16_t now_ticks)
{
	if (out.protocol != NW_PROTOCOL_TCP)
		return false;
	const std::uint32_t idle_ticks = std::min(ticks_between(out.last_seen_ticks, now_ticks),
						  ticks_between(in.last_seen_ticks, now_ticks));
	if (out.seen & in.seen & NW_SEEN_FIN)
		return idle_ticks > closed_rest_ticks;
	return (out.seen | in.seen) & NW_SEEN_RST && idle_ticks > reset_rest_ticks;
}

ExternalPorts::ExternalPorts(const FlowTable &table, const nw_config &config, const nw_host_rules *host_rules)
    : table_(table), config_(config), host_rules_(host_rules), maps_(table.most_size() / mapped_flow_count)
{
}

std::optional<std::uint16_t> ExternalPorts::choose(const nw_flow_line &flow, std::uint32_t random)
{
	const Remote &remote = remotes_.find(fingerprint_of(flow));
	if (remote.flows >= available(flow.protocol))
		return {};
	const std::uint16_t inside_port = NW_HOST16(flow.inside_port_be);
	const bool is_icmp = flow.protocol == NW_PROTOCOL_ICMP;
	if (!is_icmp && index_of(inside_port) && is_free(flow, inside_port))
		return flow.inside_port_be;

	// Uniform in [0, external_port_count) up to one part in 2^16. From the inside identifier itself ICMP
	// steps at least one on, so that it comes last.
	auto index = static_cast<std::uint32_t>(std::uint64_t{random} * external_port_count >> 32);
	if (is_icmp && port_at(index) == inside_port)
		index++;
	// Steps grow, because neighbours of a taken port are often taken too. They reach more than half of
	// all ports, and without a map at most mapped_flow_count are taken; each port that the map missed is
	// tried once and known from then on.
	for (std::uint32_t step = 1; step <= external_port_count; step++) {
		index %= external_port_count;
		if (remote.map) {
			const auto free = maps_[remote.map].next(index, false);
			if (!free)
				return {};
			index = *free;
		}
		if (is_free(flow, port_at(index)))
			return NW_BE16(port_at(index));
		if (remote.map)
			maps_[remote.map].set(index, true);
		index += step;
	}
	return {};
}

bool ExternalPorts::is_scarce(const nw_flow_line &flow) const
{
	const std::uint32_t ports = available(flow.protocol);
	return count_towards(flow) >= ports - ports / scarce_part;
}

std::optional<std::uint32_t> ExternalPorts::giving_way(const nw_flow_line &flow, bool any,
						       std::uint16_t now_ticks)
{
	const Remote &remote = remotes_.find(fingerprint_of(flow));
	if (!remote.map || flow.protocol != NW_PROTOCOL_TCP)
		return {};
	PortMap &map = maps_[remote.map];
	if (map.walk_tick != now_ticks)
		map.walked = 0;
	map.walk_tick = now_ticks;
	std::optional<std::uint32_t> other;
	for (std::uint32_t i = 0; i < walk_limit_ports && map.walked < external_port_count; i++) {
		if (i >= best_walk_ports && (other || !any))
			break;
		map.walked++;
		const auto index = map.next(map.hand, true);
		if (!index)
			break;
		map.hand = *index + 1 == external_port_count ? 0 : *index + 1;
		const auto in = holder(flow, port_at(*index));
		if (!in) {
			map.set(*index, false);
			continue;
		}
		if (ticks_between(in->line.last_seen_ticks, now_ticks) <= closed_rest_ticks)
			continue;
		const auto out = table_.find(nw_outbound_tuple(&in->line));
		if (!out || !gives_way(out->line, in->line, now_ticks))
			continue;
		map.walked = 0; // it is worth while
		const bool is_closed = out->line.seen & in->line.seen & NW_SEEN_FIN;
		if (is_closed &&
		    (!(in->line.seen & NW_SEEN_AFTER_FIN) || nw_same_address(&in->line.inside, &flow.inside)))
			return in->index;
		if (!other)
			other = in->index;
	}
	return any ? other : std::nullopt;
}

std::optional<FlowTable::Found> ExternalPorts::holder(const nw_flow_line &flow, std::uint16_t port) const
{
	nw_flow_line candidate = flow;
	candidate.external_port_be = NW_BE16(port);
	return table_.find(nw_inbound_tuple(&candidate, &config_));
}

bool ExternalPorts::is_free(const nw_flow_line &flow, std::uint16_t port) const
{
	return !is_host_service(flow.protocol, port) && !holder(flow, port);
}

template <typename Visit>
void ExternalPorts::for_each_service_port(std::uint8_t protocol, Visit visit) const
{
	if (protocol == NW_PROTOCOL_ICMP)
		return; // echo requests to this host do not meet echo replies to a flow
	for (const nw_host_service &service : config_.host_service)
		if (service.protocol == protocol && !service.is_remote)
			visit(NW_HOST16(service.port_be));
	if (!host_rules_)
		return;
	const nw_host_bank &bank = host_rules_->bank[nw_load(&host_rules_->active_bank) & 1];
	for (std::uint32_t i = 0; i < NW_HOST_RULE_LIMIT && i < bank.rule_count; i++)
		if (bank.rule[i].protocol == protocol && bank.rule[i].admits & NW_HOST_UNICAST)
			visit(NW_HOST16(bank.rule[i].port_be));
}

bool ExternalPorts::is_host_service(std::uint8_t protocol, std::uint16_t port) const
{
	bool is_listed = false;
	for_each_service_port(protocol, [&](std::uint16_t each) { is_listed |= each == port; });
	return is_listed;
}

std::uint32_t ExternalPorts::available(std::uint8_t protocol) const
{
	std::array<std::uint16_t, std::size_t{2} * NW_HOST_SERVICE_LIMIT> reserved{};
	std::uint32_t count = 0;
	for_each_service_port(protocol, [&](std::uint16_t port) {
		if (count < reserved.size() && index_of(port) &&
		    std::count(reserved.begin(), reserved.begin() + count, port) == 0)
			reserved[count++] = port;
	});
	return external_port_count - count;
}

// The external address stands as its index, because a changed address must not orphan a count.
std::uint64_t ExternalPorts::fingerprint_of(const nw_flow_line &flow) const
{
	const auto remote = std::bit_cast<std::array<std::uint64_t, 2>>(flow.remote);
	const std::uint64_t rest = std::uint64_t{flow.zone} << 32 | std::uint64_t{flow.remote_port_be} << 16 |
				   std::uint64_t{flow.protocol} << 8 | flow.external;
	std::uint64_t fingerprint = ~config_.hash_seed;
	for (const std::uint64_t word : {remote[0], remote[1], rest, std::uint64_t{config_.hash_seed}}) {
		fingerprint =
			(fingerprint ^ word) * 0x9e3779b97f4a7c15ull; // as nw_flow_hash, but all 64 bits
		fingerprint ^= fingerprint >> 32;
	}
	return fingerprint == 0 ? 1 : fingerprint;
}

std::uint32_t ExternalPorts::count_towards(const nw_flow_line &flow) const
{
	return remotes_.find(fingerprint_of(flow)).flows;
}

void ExternalPorts::prefetch(const nw_flow_line &flow) const
{
	remotes_.prefetch(fingerprint_of(flow));
}

std::uint64_t ExternalPorts::flows_of(std::uint8_t external) const
{
	return flows_[external % NW_EXTERNAL_LIMIT].load(std::memory_order_relaxed);
}

void ExternalPorts::taken(const nw_flow_line &flow)
{
	Remote &remote = remotes_.add(fingerprint_of(flow));
	if (++remote.flows >= mapped_flow_count && !remote.map)
		remote.map = maps_.open();
	if (const auto index = index_of(NW_HOST16(flow.external_port_be)); index && remote.map)
		maps_[remote.map].set(*index, true);
	if (flow.external < NW_EXTERNAL_LIMIT)
		flows_[flow.external].fetch_add(1, std::memory_order_relaxed);
}

void ExternalPorts::freed(const nw_flow_line &flow)
{
	Remote &remote = remotes_.add(fingerprint_of(flow));
	if (remote.flows > 0 && flow.external < NW_EXTERNAL_LIMIT)
		flows_[flow.external].fetch_sub(1, std::memory_order_relaxed);
	if (remote.map != 0) {
		if (const auto index = index_of(NW_HOST16(flow.external_port_be)))
			maps_[remote.map].set(*index, false);
		if (remote.flows <= mapped_flow_count / 2)
			maps_.close(std::exchange(remote.map, 0));
	}
	if (remote.flows > 1)
		remote.flows--;
	else
		remotes_.erase(remote.fingerprint);
}

} // namespace neuwerk::dataplane
