// Reads the state of a flow from its two entries, whichever side has opened it.
#pragma once

#include "abi/flow_role.h"
#include "path/track.h"

namespace neuwerk::dataplane {

// The `seen` bits of both directions.
struct SeenBits {
	__u8 initiator, responder;

	SeenBits(const nw_flow_line &out, __u8 in_seen)
	    : initiator(out.zone & NW_FLOW_INBOUND ? in_seen : out.seen),
	      responder(out.zone & NW_FLOW_INBOUND ? out.seen : in_seen)
	{
	}
};

[[nodiscard]] inline nw_flow_state flow_state(const nw_flow_line &out, __u8 in_seen)
{
	const SeenBits seen(out, in_seen);
	// An acknowledgement without a reply shows that the replies take another inside router.
	const bool is_one_way = (out.zone & ~NW_ZONE_MASK) == NW_FLOW_INTERNAL &&
				seen.initiator & NW_SEEN_ACK && !(seen.responder & NW_SEEN_PACKET);
	return nw_flow_state_of(out.protocol, seen.initiator, is_one_way ? seen.initiator : seen.responder);
}

// Returns the side on which the remote host of a flow must not be.
[[nodiscard]] inline nw_side wrong_side_of_remote(const nw_flow_line &flow)
{
	return flow.zone & NW_FLOW_INTERNAL ? NW_SIDE_OUTSIDE : NW_SIDE_INSIDE;
}

// An inside server also answers a forged SYN, so an inbound connection needs the whole handshake.
[[nodiscard]] inline bool is_answered(const nw_flow_line &out, __u8 in_seen)
{
	if (out.zone & NW_FLOW_INBOUND && out.protocol == NW_PROTOCOL_TCP)
		return out.seen & in_seen & NW_SEEN_ACK;
	return SeenBits(out, in_seen).responder & NW_SEEN_PACKET;
}

} // namespace neuwerk::dataplane
