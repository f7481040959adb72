// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// What can happen to a packet: every packet ends in exactly one of these.
//
// One list, many uses: the enum here, the counter index in XDP and in the poller, the Prometheus label, the
// name in an event, the word that `neuwerkctl explain` prints and the table in docs/reference/verdicts.md.
// Append only: the numbers are part of the pinned ABI (NW_ABI_VERSION).
// Fates: forward (left on a port), slow (the poller decides), kernel (this host's own stack), drop.
#pragma once

#include <linux/types.h>

// clang-format off
//        name                     fate      why
#define NW_VERDICTS(X)                                                                                                          \
	X(forwarded_in_xdp,        forward,  "the packet belongs to an established flow, and XDP forwards it")                  \
	X(forwarded_by_poller,     forward,  "the poller forwards the packet, usually the first of a flow")                     \
	X(handed_to_poller,        slow,     "XDP passes the packet to the poller, usually to create a flow")                   \
	X(passed_to_kernel,        kernel,   "for this host: ARP, ND, a DHCP reply, the DNS proxy, a host service or a reply")  \
	X(denied_by_rule,          drop,     "a deny rule matched first")                                                       \
	X(denied_by_group,         drop,     "no rule of the group matched and its default_action is deny")                     \
	X(denied_by_default,       drop,     "no group decided and default_policy is deny")                                     \
	X(dropped_external_source, drop,     "the source address is in no source group and no internal network")                \
	X(dropped_east_west,       drop,     "source and destination are both internal, and no internal rule matches")          \
	X(dropped_no_flow,         drop,     "the packet has no flow and cannot start one: inbound, or TCP without SYN")        \
	X(dropped_wrong_side,      drop,     "the packet's interface or route is on the wrong side (inside or outside)")        \
	X(dropped_flow_denied,     drop,     "a newer policy denies this packet's flow, which is being removed")                \
	X(dropped_not_for_us,      drop,     "the destination MAC address is another host's, broadcast or multicast")           \
	X(dropped_own_address,     drop,     "addressed to this host, but neither a configured host service nor a reply")       \
	X(dropped_martian,         drop,     "the source or destination is not routable (RFC 1812 5.3.7) or is multicast")      \
	X(dropped_malformed,       drop,     "a header is truncated or inconsistent")                                           \
	X(dropped_not_ip,          drop,     "the EtherType is not IPv4, IPv6, ARP or VLAN")                                    \
	X(dropped_ipv6,            drop,     "the packet is IPv6, and dataplane.ipv6 is off")                                   \
	X(dropped_vlan,            drop,     "the VLAN of the frame is no data port")                                           \
	X(dropped_fragment,        drop,     "the first fragment of this datagram was not forwarded")                           \
	X(dropped_protocol,        drop,     "the protocol is not TCP, UDP or ICMP, nor ESP or GRE named by a rule")            \
	X(dropped_icmp_type,       drop,     "the ICMP message is not an echo request, a reply or an error about a flow")       \
	X(dropped_ttl,             drop,     "the TTL or hop limit expired")                                                    \
	X(dropped_too_big,         drop,     "the packet exceeds the MTU of the egress interface")                              \
	X(dropped_no_policy,       drop,     "no policy is loaded, so the firewall fails closed")                               \
	X(dropped_no_snat_address, drop,     "SNAT is enabled, but no SNAT address is available")                               \
	X(dropped_no_port,         drop,     "the SNAT ports for this destination, or the source's share, are in use")          \
	X(dropped_no_next_hop,     drop,     "there is no route, or the next hop does not answer ARP or ND")                    \
	X(dropped_table_full,      drop,     "the flow table is full, or the source has used up its share")                     \
	X(dropped_poller_busy,     drop,     "the slow path, or the source's share of it, is at its rate or queue limit")        \
	X(dropped_no_poller,       drop,     "no poller serves this receive queue, so new flows are dropped")                   \
	X(dropped_fragment_overlap, drop,    "the fragment overlaps another fragment of the same datagram")                     \
	X(dropped_checksum,        drop,     "the IPv4 header checksum is wrong")                                               \
	X(dropped_ip_options,      drop,     "the packet uses source routing, or has invalid options or extension headers")     \
	X(dropped_blocked,         drop,     "a temporary block covers the source or destination")                              \
	X(dropped_other_resolver,  drop,     "the packet bypasses the DNS proxy, which dns.close forbids")                      \
	X(denied_by_server_name,   drop,     "the hostname rules deny the TLS or QUIC server name of this flow")              \
	X(passed_to_proxy,         slow,     "the proxy reads this connection and applies the TLS and HTTP rules")              \
	X(held_for_tls,            slow,     "the poller holds the packet until a TLS rule or the Host check has decided")      \
	X(dropped_no_proxy,        drop,     "a TLS or HTTP rule applies, and the proxy or its CA is not available")            \
	X(dropped_uninspectable,   drop,     "a rule needs the content of the connection, which could not be read or verified") \
	X(dropped_over_limit,      drop,     "the new flow exceeds a limit in dataplane.admission")                       \
	X(dropped_asymmetric,      drop,     "an internal reply whose SYN took another router: its rule needs match.asymmetric")
// clang-format on

// Elements of the maps that count by verdict: room for more verdicts without maps of another shape.
enum { NW_VERDICT_ROOM = 64 };

enum nw_verdict {
#define NW_VERDICT_ENUM(name, fate, why) NW_VERDICT_##name,
	NW_VERDICTS(NW_VERDICT_ENUM) NW_VERDICT_COUNT
#undef NW_VERDICT_ENUM
};

// One element of the maps `verdicts` (per CPU, written by XDP) and `poller_verdicts` (written by the poller).
struct nw_verdict_count {
	__u64 packets;
	__u64 bytes; // whole frames, layer 2 included
};
