// Forwards the ICMP errors that other hosts send about the packets of a flow.
//
// An error belongs to the flow whose packet it quotes. It needs no rule, and passes only while the flow
// exists. Without "fragmentation needed", uploads on an allowed connection would hang, and operators rarely
// write a rule for it. An error can carry no data that the flow's own packets could not.
#include "dataplane/flows/hairpin.h"
#include "dataplane/flows/tracker_context.h"

namespace neuwerk::dataplane {

namespace {

// Checks the error and its quoted header (RFC 5508 REQ-3). Some routers leave the quoted checksum unset.
bool checksums_hold(const nw_packet &packet)
{
	const auto *icmp = reinterpret_cast<const __u8 *>(packet.icmp);
	if (const auto bytes = static_cast<__u32>(packet.end - icmp); packet.is_ipv6)
		return nw_fold(__u32{static_cast<__u16>(~nw_checksum_of(icmp, bytes))} +
			       nw_pseudo_sum(&packet, bytes)) == 0xffff;
	const auto *quoted = reinterpret_cast<const nw_wire_ipv4 *>(icmp + NW_ICMP_BYTES);
	const __u32 quoted_header_bytes = (quoted->version_and_words & 15) * 4u;
	return nw_checksum_of(icmp, static_cast<__u32>(packet.end - icmp)) == 0 &&
	       (quoted->checksum_be == 0 || nw_checksum_of(icmp + NW_ICMP_BYTES, quoted_header_bytes) == 0);
}

} // namespace

// Implements RFC 5508 REQ-4 and REQ-5. Returns nothing unless the packet is an error about a flow.
std::optional<Outcome> Tracker::carry_error(Visit &visit)
{
	nw_packet &packet = visit.passage.packet;
	nw_tuple answer = packet.tuple;
	packet.end = reinterpret_cast<__u8 *>(packet.ip) + packet.ip_bytes; // a short frame is padded
	if (!nw_quoted_answer(&packet, &answer) || nw_stays_on_link(&packet.tuple))
		return {};
	auto found = table_.find(answer);
	if (!found)
		return {};
	if (!checksums_hold(packet))
		return Outcome{NW_VERDICT_dropped_malformed};
	const nw_flow_line sender = found->line;
	if (sender.zone & NW_FLOW_HAIRPIN) { // RFC 5508 REQ-7
		found = find_hairpin_peer(table_, sender, *memory_.config);
		if (!found || nw_is_inbound(&sender))
			return Outcome{NW_VERDICT_dropped_no_flow};
		if (const nw_verdict denial = evaluate_hairpin(memory_, sender, found->line);
		    denial != NW_UNDECIDED)
			return Outcome{denial};
	}
	nw_next_hop hop{};
	const nw_verdict verdict = nw_find_next_hop(&visit.passage, &found->line,
						    &memory_.lines[found->index], found->index, &hop);
	if (verdict != NW_VERDICT_forwarded_in_xdp) {
		end_if_denied(found->index, visit.now_ns);
		return Outcome{verdict};
	}
	if (sender.zone & NW_FLOW_HAIRPIN)
		nw_translate_error(&packet, &sender, memory_.config);
	nw_translate_error(&packet, &found->line, memory_.config);
	nw_readdress(&packet, &hop, 0);
	return Outcome{NW_VERDICT_forwarded_by_poller, hop.port};
}

} // namespace neuwerk::dataplane
