// Which flows a ListFlows asks for: looked at in the line itself, so that a full table is gone through in a
// moment.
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

class FlowFilter {
public:
	// `states`: the name of each nw_flow_state. Fails with invalid_argument, naming the value.
	[[nodiscard]] static Result<FlowFilter> read(const v1::ListFlowsRequest &request,
						     std::span<const std::string> states);

	// By addresses, ports and protocol; of an outbound line.
	[[nodiscard]] bool takes(const nw_flow_line &out, const nw_config &config) const;
	// Indexes of `states`.
	[[nodiscard]] bool takes_state(std::size_t state) const
	{
		return states_ == 0 || states_ >> state & 1;
	}

private:
	[[nodiscard]] bool has_network(const nw_address &address) const;
	[[nodiscard]] bool has_port(__be16 port_be) const;

	std::vector<Network> networks_;
	std::vector<v1::PortRange> ports_;
	std::vector<std::uint32_t> protocols_;
	std::uint32_t states_ = 0; // a bit each; 0: all
};

} // namespace neuwerk::dataplane
