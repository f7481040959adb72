// Selects the flows that a ListFlows request asks for. It reads flow entries in place, so a full table is
// searched quickly.
#pragma once

#include "abi/config.h"
#include "abi/flow.h"
#include "base/address.h"
#include "base/result.h"
#include "neuwerk/v1/dataplane.pb.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace neuwerk::dataplane {

// The state of every connection through the proxy.
inline constexpr const char *proxied_state = "proxied";

class FlowFilter {
public:
	// `states`: the name of each nw_flow_state. Fails with invalid_argument, naming the value.
	[[nodiscard]] static Result<FlowFilter> read(const v1::ListFlowsRequest &request,
						     std::span<const std::string> states);

	// By addresses, ports and protocol. `ends` are the inside, the remote and the external endpoint.
	[[nodiscard]] bool takes(std::uint8_t protocol, std::initializer_list<Endpoint> ends) const;
	// The same for an outbound entry.
	[[nodiscard]] bool takes(const nw_flow_line &out, const nw_config &config) const;
	// Indexes of `states`.
	[[nodiscard]] bool takes_state(std::size_t state) const
	{
		return states_ == 0 || states_ >> state & 1;
	}

private:
	[[nodiscard]] bool has_network(const Address &address) const;
	[[nodiscard]] bool has_port(std::uint16_t port) const;

	std::vector<Network> networks_;
	std::vector<v1::PortRange> ports_;
	std::vector<std::uint32_t> protocols_;
	std::uint32_t states_ = 0; // a bit each; 0: all
};

} // namespace neuwerk::dataplane
