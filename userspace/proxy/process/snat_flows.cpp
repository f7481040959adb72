// Searches the flow table for the entry that a server's answer would match.
#include "proxy/process/snat_flows.h"

#include "policy/model/abi_address.h"
#include "path/flow.h"

#include <netinet/in.h>

namespace neuwerk::proxy {

SnatFlows::SnatFlows(const nw_config &config, Segments segments, std::uint16_t first_port,
		     std::uint16_t port_count)
    : config_(config), segments_(std::move(segments))
{
	for (const auto &segment : segments_)
		for (const nw_flow_line &shared : segment) {
			nw_flow_line flow{};
			if (nw_read_sequenced(&shared, &flow, NW_LINE_WORDS) != NW_READ_stable ||
			    flow.protocol != IPPROTO_TCP || flow.external == NW_NOT_TRANSLATED)
				continue;
			const std::uint16_t port = ntohs(flow.external_port_be);
			if (port >= first_port && port - first_port < port_count)
				last_seen_.emplace(model::from_abi(nw_external_address(&flow, &config)), port,
						   model::from_abi(flow.remote), ntohs(flow.remote_port_be));
		}
}

// An entry that is being written may be the flow, so it counts as a match.
bool SnatFlows::probe(const nw_tuple &reply, std::uint32_t mask) const
{
	const std::uint32_t hash = nw_flow_hash(&reply, config_.hash_seed);
	const std::size_t size = segments_.front().size();
	for (std::uint32_t i = 0; i < nw_probe_limit(mask); i++) {
		const std::uint32_t index = (hash + i) & mask;
		nw_flow_line flow{};
		const nw_read outcome =
			nw_read_sequenced(&segments_[index / size][index % size], &flow, NW_LINE_WORDS);
		if (outcome == NW_READ_unused)
			return false;
		if (outcome == NW_READ_busy || nw_line_matches(&flow, &reply, &config_))
			return true;
	}
	return false;
}

bool SnatFlows::holds(const Endpoint &source, const Endpoint &server) const
{
	if (segments_.empty())
		return false;
	const std::uint32_t mask = nw_load(&config_.flow_line_mask);
	if (mask < segments_.size() * segments_.front().size()) {
		const nw_tuple reply{.source = model::to_abi(server.address),
				     .destination = model::to_abi(source.address),
				     .source_port_be = htons(server.port),
				     .destination_port_be = htons(source.port),
				     .protocol = IPPROTO_TCP};
		// A moving entry reaches its new place before it leaves the old one.
		if ((nw_load(&config_.flows_move) && probe(reply, mask >> 1)) || probe(reply, mask))
			return true;
		if (mask == nw_load(&config_.flow_line_mask))
			return false;
	}
	const std::scoped_lock lock(mutex_);
	return last_seen_.contains({source.address, source.port, server.address, server.port});
}

void SnatFlows::forget_ended()
{
	for (auto flow = last_seen_.begin(); flow != last_seen_.end();) {
		const auto &[source, source_port, server, server_port] = *flow;
		const bool is_open = holds({source, source_port}, {server, server_port});
		const std::scoped_lock lock(mutex_);
		flow = is_open ? std::next(flow) : last_seen_.erase(flow);
	}
}

} // namespace neuwerk::proxy
