// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// IPv4 options, which hardly any packet has: XDP leaves them to the poller.
#pragma once

#include "path/parse.h"

// Whether a router may carry them (RFC 791 §3.1). A packet that chooses its own way would leave the one that
// policy was asked about (RFC 7126 §4.3, §4.4); broken options mean something else to everybody.
NW_STEP bool nw_has_good_options(struct nw_cursor options)
{
	while (options.position != options.end) {
		const __u8 *type = (const __u8 *)nw_take(&options, 1);
		if (*type == NW_IPV4_OPTION_END)
			return true;
		if (*type == NW_IPV4_OPTION_NONE)
			continue;
		const __u8 *length = (const __u8 *)nw_take(&options, 1);
		if (*type == NW_IPV4_OPTION_LOOSE_ROUTE || *type == NW_IPV4_OPTION_STRICT_ROUTE || !length ||
		    *length < 2 || !nw_take(&options, *length - 2u))
			return false;
	}
	return true;
}

// For a packet that nw_parse called dropped_ip_options: what it would have called it without them, or why it
// ends here.
NW_STEP enum nw_verdict nw_look_at_options(const struct nw_packet *packet)
{
	const struct nw_wire_ipv4 *ip = packet->ip;
	// NOLINTNEXTLINE(bugprone-implicit-widening-of-multiplication-result): 60 at most
	struct nw_cursor options = {(__u8 *)(packet->ip + 1), (__u8 *)ip + (ip->version_and_words & 15) * 4u};
	struct nw_cursor words = options;
	__u64 sum = nw_sum_of_header(ip);
	while (words.position != words.end)
		sum += nw_take_as(nw_wire_word, &words)->be;
	if (!nw_is_right_sum(sum))
		return NW_VERDICT_dropped_checksum;
	if (!nw_has_good_options(options))
		return NW_VERDICT_dropped_ip_options;
	return nw_is_fragment(ip) ? NW_VERDICT_dropped_fragment : NW_UNDECIDED;
}
