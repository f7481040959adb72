// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Internet checksums, kept correct while fields change (RFC 1624 eqn. 3), computed anew only for what we
// write.
//
// A change is collected as the sum of ~old + new over 16-bit words, in wire order: one's-complement addition
// does not care about byte order (RFC 1071 §2).
#pragma once

#include "path/packet.h"

NW_STEP __u32 nw_changed16(__be16 old_be, __be16 new_be)
{
	return (__u32)(__u16)~old_be + new_be;
}

// Folds a sum below 2^48 as Linux does: only 0 gives 0. The factor is (2^64 - 1) / 0xffff, so the top 16 bits
// of the product are the sum modulo 0xffff.
NW_STEP __u16 nw_fold(__u64 sum)
{
	return (__u16)(sum * 0x0001000100010001ull >> 48);
}

NW_STEP __u32 nw_changed32(__be32 old_be, __be32 new_be)
{
	return nw_fold((__u64)~old_be + new_be);
}

// `change` is a sum of at most 2^15 calls above.
NW_STEP __be16 nw_checksum_after(__be16 checksum_be, __u32 change)
{
	return (__be16)~nw_fold((__u64)(__u16)~checksum_be + change);
}

// RFC 768: 0 means "no checksum" and stays; a computed 0 is sent as 0xffff.
NW_STEP __be16 nw_udp_checksum_after(__be16 checksum_be, __u32 change)
{
	if (!checksum_be)
		return 0;
	__be16 after = nw_checksum_after(checksum_be, change);
	return after ? after : (__be16)0xffff;
}

// The checksum over `bytes` in which its own field is 0 (RFC 1071 §4.1); 0 if the field is filled and right.
// Not for XDP: the verifier would walk every step.
NW_STEP __be16 nw_checksum_of(const __u8 *at, __u32 bytes)
{
	__u64 sum = 0;
	for (; bytes >= sizeof(__be32); bytes -= sizeof(__be32), at += sizeof(__be32))
		sum += ((const struct nw_wire_word *)at)->be;
	for (__u32 i = 0; i < bytes; i++)
		sum += NW_BE16(i & 1 ? at[i] : at[i] << 8);
	return (__be16)~nw_fold((sum & 0xffffffff) + (sum >> 32));
}
