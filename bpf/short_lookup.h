// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Finds the flow entry of a plain packet without copying it.
#pragma once

#include "abi/flow_tag.h"
#include "flow_hit.h"
#include "plain_packet.h"

// A flow entry that is read in place. What was read of it is valid if it still has this sequence afterwards.
struct nw_entry_view {
	struct nw_flow_line *line;
	__u32 sequence;
};

// The tags speed up a miss and slow down a hit. A receive queue therefore reads them only after a miss, until
// it has had this many hits in a row. Generic mode leaves each miss to the general pipeline.
enum { NW_TAGGED_HITS = 4 };
static struct {
	__u32 hits_left;
} __attribute__((aligned(64))) nw_tag_use[NW_QUEUE_LIMIT];

// Returns whether the tags alone show that no entry has this hash.
NW_STEP bool nw_is_ruled_out(__u32 hash, const struct nw_config *config)
{
#pragma nounroll
	for (__u32 i = 0; i < NW_NEAR_ENTRIES; i++) {
		const __u8 tag = nw_env_flow_tag((hash + i) & config->flow_line_mask);
		if (!nw_rarely(tag != NW_TAG_UNUSED))
			return true;
		if (tag == nw_tag_of(hash) || tag == NW_TAG_UNKNOWN)
			break;
	}
	return false;
}

// This equals nw_line_matches. One address tells the family of an entry, because ::/64 is martian.
NW_STEP bool nw_matches_plain(const struct nw_flow_line *line, const struct nw_plain *plain)
{
	const struct nw_packet packet = nw_read_plain(plain);
	if (plain->is_ipv6)
		return nw_line_matches(line, &packet.tuple, plain->config);
	if (nw_rarely(line->protocol != packet.tuple.protocol ||
		      (line->zone & NW_ZONE_MASK) != packet.tuple.zone || *(const nw_word *)&line->remote))
		return false;
	const __u32 ports_be = ((const struct nw_wire_word *)nw_plain_ports(plain))->be;
	if (!nw_is_inbound(line))
		return !nw_rarely(((const struct nw_wire_word *)&line->inside_port_be)->be != ports_be ||
				  line->inside.word_be[3] != packet.ip->source_be ||
				  line->remote.word_be[3] != packet.ip->destination_be);
	return !nw_rarely((line->remote_port_be | (__u32)line->external_port_be << 16) != ports_be ||
			  line->remote.word_be[3] != packet.ip->source_be || !packet.ip->destination_be ||
			  nw_external_address(line, plain->config).word_be[3] != packet.ip->destination_be);
}

NW_STEP enum nw_read nw_view_entry(const struct nw_plain *plain, __u32 slot, struct nw_entry_view *entry)
{
	entry->line = nw_env_hashed_line(slot, plain->config->flow_line_mask);
	if (nw_rarely(!entry->line))
		return NW_READ_busy;
	entry->sequence = nw_load(&entry->line->sequence);
	if (nw_rarely(entry->sequence & 1))
		return NW_READ_busy;
	if (nw_rarely(!entry->sequence))
		return NW_READ_unused;
	nw_rmb();
	if (nw_matches_plain(entry->line, plain))
		return NW_READ_stable;
	nw_rmb();
	return nw_load(&entry->line->sequence) == entry->sequence ? NW_READ_other : NW_READ_busy;
}

// Searches the entries next to the hash. Returns NW_READ_unused if the search ends at an unused one.
NW_STEP enum nw_read nw_find_in_place(const struct nw_plain *plain, __u32 hash, struct nw_entry_view *entry)
{
#pragma nounroll
	for (__u32 i = 0; i < NW_NEAR_ENTRIES; i++) {
		const enum nw_read read = nw_view_entry(plain, hash + i, entry);
		if (read != NW_READ_other)
			return read;
	}
	return NW_READ_other;
}

// Does the same, but reads the tags first if the receive queue has recently had a miss.
NW_STEP enum nw_read nw_find_with_tags(const struct nw_plain *plain, __u32 hash, __u64 queue,
				       struct nw_entry_view *entry)
{
	__u32 *hits_left = &nw_tag_use[queue % NW_QUEUE_LIMIT].hits_left;
	if (*hits_left) {
		const bool is_miss = nw_is_ruled_out(hash, plain->config);
		*hits_left = is_miss ? NW_TAGGED_HITS : *hits_left - 1;
		if (is_miss)
			return NW_READ_unused;
	}
	const enum nw_read read = nw_find_in_place(plain, hash, entry);
	if (read == NW_READ_unused)
		*hits_left = NW_TAGGED_HITS;
	return read;
}
