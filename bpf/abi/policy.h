// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// The compiled policy as it lies in the maps: a decision diagram of search nodes, and the decisions it ends
// in.
//
// The diagram asks one field of the packet after the other (source, destination, service, source port).
// A node splits the 32-bit range of one field at up to 16 points; the slice that the packet's value falls
// into names the next node or the decision. A field with more than 16 slices takes several levels of nodes.
// A decision with NW_DECISION_HAS_GRANTS holds unless the destination was granted (abi/grant.h). The element
// behind it is a link: from its `rule` up to its `audit_rule` lie the decisions that come first, each if its
// `grant_set` of its `group` holds the destination. They are ordered by evaluation, a group's by set.
// A large policy is a forest instead (abi/forest.h).
// Two halves exist; generation N lies in half N & 1, and the map `policy_active` holds N. Generation 0: none.
#pragma once

#include <linux/types.h>

// What a node asks for. Host byte order; an IPv6 address by its number (abi/families.h).
enum nw_field {
	NW_FIELD_SOURCE,      // source address
	NW_FIELD_DESTINATION, // destination address
	NW_FIELD_SERVICE,     // protocol << 16 | destination port; for ICMP protocol << 16 | type << 8 | code
	NW_FIELD_SOURCE_PORT, // source port; for ICMP the identifier; 0 for other protocols
	NW_FIELD_COUNT,
	NW_FIELD_SETS = 13,     // not a field: the node tests address sets
	NW_FIELD_DECISION = 15, // not a field: the reference is the index of a decision
};

// A reference: field in the upper 4 bits, index (of a node, or of a decision) in the lower 28.
#define NW_REF(field, index) (((__u32)(field) << 28) | (__u32)(index))
#define NW_REF_FIELD(ref) ((ref) >> 28)
#define NW_REF_INDEX(ref) ((ref)&0x0fffffffu)

enum {
	NW_NODE_SLICES = 16,
	NW_DECIDE_STEPS_MAX = 24, // nodes on the longest path; the compiler refuses a deeper diagram
	NW_NODE_SET_TESTS = NW_NODE_SLICES - 1,
	NW_SET_STEPS_MAX = 96, // the same limit for the nodes that test sets
};

// Slice i holds the values key[i] <= value < key[i + 1]. key[0] of a field's first node is 0. Keys ascend;
// unused slots repeat the last key and the last reference.
//
// Nodes of NW_FIELD_SETS follow all others. Their keys are ids of address sets (abi/address_set.h). The first
// set that contains the address selects its reference, and the last reference applies if none does.
struct nw_policy_node {
	__u32 key[NW_NODE_SLICES];
	__u32 ref[NW_NODE_SLICES];
};
static_assert(sizeof(struct nw_policy_node) == 128, "two cache lines");

enum {
	NW_DECISION_RAW_DENY = 1 << 0, // the matching rule or default says deny (an audit mode may soften it)
	NW_DECISION_AUDIT_DENY = 1 << 1,   // the audit-only pass over audit-mode rules denies
	NW_DECISION_HAS_GRANTS = 1 << 2,   // only without a grant set
	NW_DECISION_ANY_RESOLVER = 1 << 2, // only with one: an allow by hosts in a group with any_resolver
	NW_DECISION_CHECKS_NAME = 1 << 3,  // of a grant: the poller reads the server name of its flows
	NW_DECISION_ASKS_AUDIT = 1 << 4,   // in a forest: the audit-only pass is a search of its own
	NW_DECISION_DENIES_NAME =
		1 << 5, // of a deny rule with hosts: the server name suffices, without a grant
	// The rule has match.tls. It has a grant set, but needs a grant only with NW_DECISION_CHECKS_NAME.
	NW_DECISION_HAS_TLS = 1 << 6,
	// With NW_DECISION_HAS_TLS, the rule intercepts. Without it, the Host of plain HTTP is checked.
	NW_DECISION_NEEDS_PROXY = 1 << 7,
};

// What must be read of a TCP connection before the policy can decide on it.
enum nw_inspection {
	NW_INSPECT_TLS = 1 << 0,          // A rule with match.tls can be reached.
	NW_INSPECT_PROXY = 1 << 1,        // One of those rules intercepts, so only the proxy can decide.
	NW_INSPECT_HOST = 1 << 2,         // A rule with hosts applies. On an HTTP port, each Host is checked.
	NW_INSPECT_ANY_RESOLVER = 1 << 3, // A rule may allow the server name without a grant.
	NW_INSPECT_ONLY_TLS = 1 << 4,     // The TLS rules match no other protocol.
};

// The `flags` of a link. Its other fields give the position, from 1, of the first decision that needs no
// grant: `audit_group` for NW_INSPECT_TLS, `grant_set` for NW_INSPECT_PROXY, and `group` for
// NW_INSPECT_ANY_RESOLVER. 0 means none.
enum {
	NW_LINK_ANY_RESOLVER = NW_DECISION_CHECKS_NAME,
	NW_LINK_ONLY_TLS = NW_DECISION_DENIES_NAME,
	NW_LINK_HAS_TLS = NW_DECISION_HAS_TLS,
	NW_LINK_DENIES_HOST = NW_DECISION_NEEDS_PROXY, // A deny by name needs the Host of every request.
};
#define NW_TARGET_GROUP ((__u16)0xfffe)   // DNS to one of dns.target_ips
#define NW_GRANT_RULE ((__u32)0xfffffffe) // a group's loose grant set
#define NW_NO_GROUP ((__u16)0xffff)       // no group decided: default_policy, or a direction check
#define NW_NO_RULE ((__u32)0xffffffff)

struct nw_decision {
	__u8 verdict;      // NW_VERDICT_forwarded_in_xdp: allowed. Otherwise the drop verdict.
	__u8 flags;        // NW_DECISION_*
	__u16 group;       // index in document order (beyond 65,533: model/decider.h), or NW_NO_GROUP
	__u32 rule;        // index in document order within the group, or NW_NO_RULE (a default decided)
	__u16 audit_group; // who denied in the audit-only pass, or NW_NO_GROUP
	__u16 grant_set;   // 0: it needs no grant
	__u32 audit_rule;
};
static_assert(sizeof(struct nw_decision) == 16, "pinned layout");

// The last bytes of a half of `policy_nodes`. The index of all match.hosts entries (hosts/hosts.h) lies
// directly before them. Its values are group << 16 | grant set. XDP reads neither.
struct nw_hosts_trailer {
	__u32 index_bytes;
	__u32 flags; // NW_TRAILER_*
};
enum {
	NW_TRAILER_HAS_DENIALS = 1 << 0, // Some decision has NW_DECISION_DENIES_NAME.
	// Before the index lie the TLS rules (policy/tls_image.h), and then their size as a __u32.
	NW_TRAILER_HAS_TLS = 1 << 1,
	NW_TRAILER_HAS_ANY_RESOLVER = 1 << 2,
};

// The only element of map `policy_active`. Written by neuwerkd alone; the program reads it once per packet.
// The root reference of half h is root[h]; it is written before the generation that uses it.
struct nw_policy_active {
	__u32 generation;
	__u32 root[2];
	// Counts the changes of address sets other than the blocks. A flow entry stores the sum of this and
	// the generation, so a change of either makes its next packet evaluate the policy again.
	__u32 sets_version;
};
