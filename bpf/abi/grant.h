// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Defines the map `grants`, a hash table with linear probing of the addresses that DNS answers allow.
//
// Each bank belongs to the same bank of the policy, so one swap changes both. neuwerkd is the only writer. It
// writes whole words and never moves one. A word is one of
//
//	address << 32 | group << 16 | set     the sources of the group may reach the address by this grant set
//	0xf << 60 | hash of that and a name   and it was answered for this name
//
// Two more kinds have the prefix 0xf:
//
//	hash of address, group and name << 16 | set    a deny rule covers the name; only the poller reads it
//	hash of an IPv6 address                        the address has two of these, with different seeds
//
// No IPv4 address from 224.0.0.0 up is granted. In its words, an IPv6 address is NW_GRANT_IPV6_FIRST plus the
// slot of its first hash.
#pragma once

#include <linux/types.h>

#define NW_GRANT_IPV6_FIRST 0xe0000000u

enum {
	NW_GRANT_SLOTS = 1 << 20,    // per bank
	NW_GRANT_PROBE_SLOTS = 256,  // that a lookup or an insertion visits at most
	NW_GRANT_UNUSED = 0,         // ends a probe
	NW_GRANT_ERASED = 1,         // a probe continues
	NW_GRANT_GROUPS_MAX = 32,    // with grants for one packet; the compiler refuses more
	NW_GRANT_SET_LOOSE = 0xffff, // a group's last set. The others count from 1, one for each strict rule
};
