// Which flows a ListFlows asks for.
#include "dataplane/poller/flow_filter.h"

#include "base/text.h"

#include "path/flow.h"
#include "model/abi_address.h"

#include <algorithm>

namespace neuwerk::dataplane {

Result<FlowFilter> FlowFilter::read(const v1::ListFlowsRequest &request, std::span<const std::string> states)
{
	FlowFilter filter;
	for (const std::string &words : request.networks()) {
		const auto network = parse_network(words);
		if (!network)
			return tl::unexpected(network.error());
		filter.networks_.push_back(*network);
	}
	filter.ports_.assign(request.ports().begin(), request.ports().end());
	filter.protocols_.assign(request.protocols().begin(), request.protocols().end());
	for (const std::string &words : request.states()) {
		std::string known;
		for (std::size_t i = 0; i < states.size(); i++) {
			filter.states_ |= states[i] == words ? 1u << i : 0;
			if (known.find(states[i]) == std::string::npos)
				known += (i == 0 ? "" : ", ") + states[i];
		}
		if (std::ranges::find(states, words) == states.end())
			return fail(ErrorKind::invalid_argument,
				    text("no flow is in the state '", words, "': there are ", known));
	}
	return filter;
}

bool FlowFilter::has_network(const nw_address &address) const
{
	const Address host = model::from_abi(address);
	return std::ranges::any_of(networks_, [&](const Network &network) { return network.contains(host); });
}

bool FlowFilter::has_port(__be16 port_be) const
{
	const std::uint32_t port = NW_HOST16(port_be);
	return std::ranges::any_of(ports_, [&](const v1::PortRange &range) {
		return port >= range.first() && port <= range.last();
	});
}

bool FlowFilter::takes(const nw_flow_line &out, const nw_config &config) const
{
	if (!protocols_.empty() && std::ranges::find(protocols_, out.protocol) == protocols_.end())
		return false;
	if (!ports_.empty() && !has_port(out.remote_port_be) && !has_port(out.inside_port_be) &&
	    !has_port(out.external_port_be))
		return false;
	return networks_.empty() || has_network(out.remote) || has_network(out.inside) ||
	       (out.external != NW_NOT_TRANSLATED && has_network(nw_external_address(&out, &config)));
}

} // namespace neuwerk::dataplane
