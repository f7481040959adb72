// Parses the filters of a ListFlows request, and compares flows with them.
#include "dataplane/events/flow_filter.h"

#include "base/text.h"

#include "path/flow.h"
#include "policy/model/abi_address.h"

#include <algorithm>

namespace neuwerk::dataplane {

Result<FlowFilter> FlowFilter::read(const v1::ListFlowsRequest &request, std::span<const std::string> states)
{
	FlowFilter filter;
	for (const std::string &words : request.networks()) {
		const auto network = NW_TRY(parse_network(words));
		filter.networks_.push_back(network);
	}
	filter.ports_.assign(request.ports().begin(), request.ports().end());
	filter.protocols_.assign(request.protocols().begin(), request.protocols().end());
	for (const std::string &words : request.states()) {
		std::string known;
		for (std::size_t i = 0; i < states.size(); i++) {
			filter.states_ |= states[i] == words ? 1u << i : 0;
			if (!known.contains(states[i]))
				known += (i == 0 ? "" : ", ") + states[i];
		}
		if (std::ranges::find(states, words) == states.end())
			return fail(ErrorKind::invalid_argument,
				    text("no flow is in the state '", words, "': there are ", known));
	}
	return filter;
}

bool FlowFilter::has_network(const Address &address) const
{
	return std::ranges::any_of(networks_,
				   [&](const Network &network) { return network.contains(address); });
}

bool FlowFilter::has_port(std::uint16_t port) const
{
	return std::ranges::any_of(ports_, [&](const v1::PortRange &range) {
		return port >= range.first() && port <= range.last();
	});
}

bool FlowFilter::takes(std::uint8_t protocol, std::initializer_list<Endpoint> ends) const
{
	if (!protocols_.empty() && std::ranges::find(protocols_, protocol) == protocols_.end())
		return false;
	return (ports_.empty() ||
		std::ranges::any_of(ends, [&](const Endpoint &end) { return has_port(end.port); })) &&
	       (networks_.empty() ||
		std::ranges::any_of(ends, [&](const Endpoint &end) { return has_network(end.address); }));
}

bool FlowFilter::takes(const nw_flow_line &out, const nw_config &config) const
{
	const nw_address external =
		out.external == NW_NOT_TRANSLATED ? out.inside : nw_external_address(&out, &config);
	return takes(out.protocol, {{model::from_abi(out.inside), NW_HOST16(out.inside_port_be)},
				    {model::from_abi(out.remote), NW_HOST16(out.remote_port_be)},
				    {model::from_abi(external), NW_HOST16(out.external_port_be)}});
}

} // namespace neuwerk::dataplane
