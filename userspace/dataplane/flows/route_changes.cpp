// Applies a change of the routes to an established flow:
//
//   1. The new route leaves where the flow's address is valid: the flow follows it.
//   2. It leaves by another uplink: the flow ends, because the server would see another source. An idle flow
//      first waits for its route to return, and in a pair every flow waits for a takeover.
//   3. A route or a rule drops the packets, or sends them to no data port: the flow stays, without a next
//   hop.
//   4. There is no route: the flow keeps its next hop.
#include "dataplane/flows/flow_routes.h"
#include "dataplane/flows/flow_state.h"
#include "path/flow.h"

namespace neuwerk::dataplane {

namespace {

constexpr unsigned route_return_ticks = 6; // at least five seconds
constexpr unsigned busy_packet_count = 2;  // One packet may be a keepalive or a delayed acknowledgement.

// Returns whether a flow whose route has moved may still wait for it. Packets to an unresolved next hop are
// not counted, so a flow on a line that has already failed does not wait.
bool awaits_route(FlowNotes &notes, std::uint32_t inbound, const RouteLoss &now, bool has_next_hop)
{
	const std::optional<RouteLoss> loss = notes.route_loss(inbound);
	if (!loss) {
		notes.set_route_loss(inbound, now);
		return has_next_hop;
	}
	return (now.tick - loss->tick) % RouteLoss::tick_modulus < route_return_ticks &&
	       (now.packets - loss->packets) % RouteLoss::packet_modulus < busy_packet_count;
}

} // namespace

// Every flow is looked at three times in this period, so that it finds its new next hops resolved. No flow
// needs to remember which routes it knows.
bool Tracker::routes_are_in_doubt(std::uint64_t now_ns)
{
	if (const std::uint32_t epoch = next_hops_.route_epoch(); epoch != route_epoch_) {
		route_epoch_ = epoch;
		routes_changed_ns_ = now_ns;
		routes_doubted_until_ns_ = now_ns + 3 * longest_look_ns + tick_ns;
	}
	return now_ns < routes_doubted_until_ns_;
}

// The standby of a pair keeps the flow for its own next takeover.
Tracker::Uplink Tracker::check_uplink(Pair pair, const nw_flow_line &out, const nw_flow_line &in,
				      std::uint64_t now_ns)
{
	if (!routes_are_in_doubt(now_ns) && (out.next_hop != 0 || out.zone & NW_FLOW_HAIRPIN))
		return Uplink::kept;
	if (!routes().has_lost_uplink(out, routes().port_of(in.next_hop))) {
		notes_.set_route_loss(pair.inbound, std::nullopt);
		follow_routes(pair, out, in);
		return Uplink::kept;
	}
	const RouteLoss now{nw_tick_of(now_ns), static_cast<unsigned>(out.traffic >> NW_TRAFFIC_BYTES_BITS)};
	const FlowObserver *observer = observer_;
	const bool is_idle = awaits_route(notes_, pair.inbound, now, bytes_towards(out.next_hop) != 0);
	if (!observer || (now_ns >= routes_changed_ns_ + takeover_wait_ns && !observer->is_standby(now_ns)))
		return is_idle ? Uplink::awaited : Uplink::lost;
	routes_doubted_until_ns_ = now_ns + 3 * longest_look_ns + tick_ns;
	follow_route(pair.inbound, in, next_hops_.resolve_flow(out, true, routes().port_of(out.next_hop)),
		     NW_SIDE_OUTSIDE);
	return Uplink::awaited_from_peer;
}

void Tracker::follow_routes(Pair pair, const nw_flow_line &out, const nw_flow_line &in)
{
	const std::uint8_t inside_port = routes().port_of(in.next_hop);
	std::uint8_t remote_port = routes().port_of(out.next_hop);
	if (!(out.zone & NW_FLOW_HAIRPIN)) {
		const std::uint16_t hop = routes().towards_remote(out, inside_port, remote_port);
		const bool is_diverted = hop == 0 ? next_hops_.is_diverted(out, inside_port)
						  : memory_.config->port[routes().port_of(hop)].side ==
							    wrong_side_of_remote(out);
		if (is_diverted && !(out.zone & NW_FLOW_INBOUND) && out.next_hop != 0) {
			table_.set_next_hop(pair.outbound, 0);
			next_hops_.release(out.next_hop);
		}
		if (hop == 0 || is_diverted)
			return follow_route(pair.inbound, in, next_hops_.resolve(model::from_abi(out.inside)),
					    NW_SIDE_OUTSIDE);
		follow_route(pair.outbound, out, hop, wrong_side_of_remote(out));
		remote_port = routes().port_of(hop);
	}
	follow_route(pair.inbound, in, routes().towards_inside(out, remote_port), NW_SIDE_OUTSIDE);
}

// A new next hop counts once it is resolved and on the right side; until then the old one is no worse.
void Tracker::follow_route(std::uint32_t index, const nw_flow_line &line, std::uint16_t next_hop,
			   nw_side wrong_side)
{
	if (next_hop == line.next_hop || routes().check(next_hop, wrong_side, 0).verdict != NW_UNDECIDED)
		return;
	if (!next_hops_.hold(next_hop))
		return;
	table_.set_next_hop(index, next_hop);
	next_hops_.release(line.next_hop);
}

} // namespace neuwerk::dataplane
