// Lets flow sharing follow the tracker. A flow is the index of its outbound entry.
#pragma once

#include "abi/flow.h"

#include <cstdint>

namespace neuwerk::dataplane {

// A copy is a flow of the other node of a pair. It becomes this node's own with its first packet here.
[[nodiscard]] inline bool is_unused(const nw_flow_line &out, const nw_flow_line &in)
{
	return (out.traffic | in.traffic) == 0;
}

class FlowObserver {
public:
	enum class Lease { none, valid, ended }; // whether the peer still has the flow of a copy

	virtual ~FlowObserver() = default;

	virtual void
	on_change(std::uint32_t flow) = 0; // It has begun, or the poller may have learnt more of it.
	// Runs at least every 10 s. A copy with a valid lease does not expire.
	[[nodiscard]] virtual Lease on_visit(std::uint32_t flow, const nw_flow_line &out,
					     const nw_flow_line &in, std::uint64_t now_ns) = 0;
	virtual void on_move(std::uint32_t from, std::uint32_t to) = 0;
	virtual void on_end(std::uint32_t flow, std::uint64_t now_ns) = 0; // before its entries are deleted
	[[nodiscard]] virtual bool is_standby(std::uint64_t now_ns) const = 0;
};

} // namespace neuwerk::dataplane
