// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Forwards the plain packets of established flows before the general pipeline runs.
//
// It either rewrites a packet exactly as pipeline.h would, or changes nothing. No pointer to its variables
// leaves it, so the compiler keeps the packet in registers and loads only the needed parts of the entry.
#pragma once

#include "short_lookup.h"

const volatile bool nw_has_short_path = true; // false with dataplane.quick_start

enum { NW_SHORT_DECLINED = -1 }; // The general pipeline must handle the packet.

// Returns whether a block covers an address of the flow.
NW_STEP bool nw_is_flow_blocked(const struct nw_flow_line *line, const struct nw_config *config)
{
	if (!nw_rarely(config->has_blocks))
		return false;
	if (nw_env_is_blocked(&line->inside, config->has_blocks) ||
	    nw_env_is_blocked(&line->remote, config->has_blocks))
		return true;
	const __u64 external = nw_load(&line->external);
	return external != NW_NOT_TRANSLATED &&
	       nw_env_is_blocked(&config->external[external % NW_EXTERNAL_LIMIT], config->has_blocks);
}

// Returns whether the active policy has allowed the flow, and the flow is neither new nor closing.
NW_STEP bool nw_is_established(const struct nw_flow_line *line)
{
	const struct nw_policy_active *active = nw_env_policy_active();
	return !nw_rarely(
		!active || line->seen & (NW_SEEN_DENIED | NW_SEEN_QUEUED | NW_SEEN_FIN | NW_SEEN_RST) ||
		line->judged_generation != nw_load(&active->generation) + nw_load(&active->sets_version));
}

// Rewrites the packet, unless the entry or the next hop has changed since `to` was read.
NW_STEP int nw_rewrite_in_place(struct nw_packet *packet, struct nw_entry_view entry,
				const struct nw_next_hop *shared_hop, struct nw_translation to)
{
	nw_rmb();
	const __u32 hop_sequence = nw_load(&shared_hop->sequence);
	if (nw_rarely(nw_load(&entry.line->sequence) != entry.sequence || !hop_sequence || hop_sequence & 1))
		return NW_SHORT_DECLINED;
	nw_rmb();
	if (nw_rarely(packet->ip_bytes > shared_hop->mtu_bytes))
		return NW_SHORT_DECLINED;
	const struct nw_next_hop hop = *shared_hop;
	nw_rmb();
	if (nw_rarely(nw_load(&shared_hop->sequence) != hop_sequence))
		return NW_SHORT_DECLINED;
	nw_copy_macs(packet->ethernet, &hop);
	nw_decrement_ttl(packet,
			 to.is_translated ? nw_translate(packet, to.outbound, to.address_be, to.port_be) : 0);
	nw_stamp(packet, entry.line);
	return hop.port;
}

// Each call of nw_rewrite_in_place is compiled for one direction.
NW_STEP int nw_forward_in_place(const struct nw_plain *plain, struct nw_packet *packet,
				struct nw_entry_view entry)
{
	const struct nw_flow_line *line = entry.line;
	if (nw_rarely(!nw_validate_plain(plain, packet) ||
		      packet->tcp_flags & (NW_SEEN_SYN | NW_SEEN_FIN | NW_SEEN_RST)) ||
	    nw_rarely(nw_may_need_checksum(plain->port, packet)) ||
	    (nw_rarely(line->kind & NW_LINE_BY_NAME) &&
	     (nw_may_carry_hello(packet, line) || (plain->segment_bytes && packet->udp))))
		return NW_SHORT_DECLINED;
	const struct nw_next_hop *hop = nw_env_next_hop(line->next_hop);
	if (nw_rarely(!hop))
		return NW_SHORT_DECLINED;
	packet->ip_bytes = nw_wire_bytes(packet, plain->segment_bytes); // Only the MTU check remains.
	packet->tcp_flags &= NW_SEEN_ACK; // The compiler then omits the other cases of nw_stamp.
	const __u64 external = line->external;
	if (plain->is_ipv6 || external == NW_NOT_TRANSLATED)
		return nw_rewrite_in_place(packet, entry, hop, (struct nw_translation){});
	if (nw_is_inbound(line))
		return nw_rewrite_in_place(
			packet, entry, hop,
			(struct nw_translation){line->inside.word_be[3], line->inside_port_be, true, false});
	return nw_rewrite_in_place(
		packet, entry, hop,
		(struct nw_translation){plain->config->external[external % NW_EXTERNAL_LIMIT].word_be[3],
					line->external_port_be, true, true});
}

// Returns the egress port of a packet that matches `entry`, or NW_SHORT_DECLINED.
NW_STEP int nw_handle_short_hit(const struct nw_plain *plain, struct nw_entry_view entry)
{
	if (nw_rarely(!nw_side_fits(plain->port, entry.line)) || !nw_is_established(entry.line) ||
	    nw_is_flow_blocked(entry.line, plain->config))
		return NW_SHORT_DECLINED;
	struct nw_packet packet = nw_read_plain(plain);
	if (packet.tuple.protocol == NW_PROTOCOL_TCP) // The rest is compiled once for each protocol.
		return nw_forward_in_place(plain, &packet, entry);
	packet.tuple.protocol = NW_PROTOCOL_UDP;
	return nw_forward_in_place(plain, &packet, entry);
}
