// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// The whole path of a packet on one screen: what arrives becomes a verdict, and maybe a rewritten frame.
//
//	parse ─► blocked? ─► flow ─┬─ hit ──► follow: judge again if policy is newer, rewrite, stamp
//	                           └─ miss ─► meet: own address? side? ask policy, rate limit, hand over
//	what the poller can do more about than XDP (errors, answers, pieces) ─► set aside for it
//
// XDP and the simulator compile this same file. What differs between them (where memory lies, clocks, rings)
// is the environment: functions nw_env_*, defined by bpf/maps.h or by userspace/dataplane/sim before this
// file.
#pragma once

#include "abi/event.h"
#include "abi/handoff.h"
#include "abi/policy.h"
#include "host.h"
#include "path/decide.h"
#include "path/denial.h"
#include "path/flow.h"
#include "path/ipv6.h"
#include "path/limit.h"
#include "path/link_control.h"
#include "path/parse.h"
#include "path/partial.h"
#include "path/quote.h"
#include "path/rewrite.h"
#include "path/segment.h"
#include "path/track.h"
#include "search.h"
#include "tables.h"

#ifndef NW_IS_TC
#define NW_IS_TC 0 // 1 in the program of generic mode
#endif

enum {
	NW_WALK_TRIES = 16, // a publication takes milliseconds, a walk less than a microsecond
	NW_NEAR_LINES =
		4, // of the flow table, where nearly every flow lies: what is found there costs no call
};

// The decision with this index in the half that holds `generation`; none for NW_NO_DECISION.
NW_STEP const struct nw_decision *nw_decision_of(const struct nw_config *config, __u32 generation,
						 __u32 decision)
{
	if (decision >= config->policy_decision_limit)
		return 0;
	return nw_env_decision(decision + (generation & 1 ? config->policy_decision_limit : 0));
}

// Walks the active policy with an outbound tuple. Fails closed: no generation, no node or no decision end as
// dropped_no_policy. The generation is read once, so that no packet meets two policies.
NW_STEP enum nw_verdict nw_walk_policy(struct nw_passage *passage, const struct nw_tuple *tuple, __u8 type,
				       __u8 code)
{
	const struct nw_policy_active *active = nw_env_policy_active();
	if (!active)
		return NW_VERDICT_dropped_no_policy;
	__u32 generation = nw_load(&active->generation);
	passage->generation = generation;
	if (!generation)
		return NW_VERDICT_dropped_no_policy;
	__u32 half = generation & 1;
	struct nw_question question = {
		.first_node = half ? passage->config->policy_node_limit : 0,
		.first_decision = half ? passage->config->policy_decision_limit : 0,
	};
	nw_decide_fields(tuple, type, code, question.value);
	passage->asked_port_be = NW_BE16((__u16)question.value[NW_FIELD_SERVICE]);
	__u32 root = half ? nw_load(&active->root[1]) : nw_load(&active->root[0]);
	if (NW_REF_FIELD(root) == NW_FIELD_FAMILIES) {
		root = nw_enter_families(&question, tuple, root);
		if (NW_REF_FIELD(root) == NW_FIELD_FAMILIES)
			return NW_VERDICT_dropped_no_policy;
	} else if (nw_is_ipv6_address(&tuple->source)) { // the policy knows no such source
		return NW_VERDICT_dropped_external_source;
	}
	passage->decision = nw_classify(&question, root, tuple);
	passage->audit = question.audit;
	const struct nw_decision *decision = nw_decision_of(passage->config, generation, passage->decision);
	return decision ? (enum nw_verdict)decision->verdict : NW_VERDICT_dropped_no_policy;
}

// Asks the active policy. In XDP the publisher waits for every run before it refills a half; a thread in user
// space may be overtaken by two publications, so it walks again when the generation moved on.
NW_STEP enum nw_verdict nw_ask_policy(struct nw_passage *passage, const struct nw_tuple *tuple, __u8 type,
				      __u8 code)
{
	if (!NW_ENV_POLICY_MAY_MOVE)
		return nw_walk_policy(passage, tuple, type, code);
	for (int i = 0; i < NW_WALK_TRIES; i++) {
		enum nw_verdict verdict = nw_walk_policy(passage, tuple, type, code);
		if (passage->generation == nw_load(&nw_env_policy_active()->generation))
			return verdict;
	}
	return NW_VERDICT_dropped_no_policy;
}

// Adds a packet to the count of its key; a row without room adds it to the row's rest. No row: no count.
NW_ENV_GLOBAL int nw_count(const struct nw_denial_key *key, const struct nw_address *source, __u64 seed,
			   __u32 now_ticks)
{
	struct nw_denial_set *set = key && source ? nw_env_denial_set(nw_denial_set_of(key, seed)) : 0;
	if (!set || nw_count_denial(set, key, source, now_ticks))
		return 0;
	struct nw_denial_set *rest = nw_env_denial_set(0);
	if (rest)
		nw_store(&rest->way[0].count, rest->way[0].count + 1);
	return 0;
}

// The event that says what `key` counts.
NW_ENV_CALL void nw_tell(const struct nw_denial_key *key, const struct nw_tuple *tuple, __u32 line)
{
	struct nw_event event = {
		.time_ns = nw_env_now_ns(),
		.source = tuple->source,
		.destination = tuple->destination,
		.source_port_be = tuple->source_port_be,
		.destination_port_be = key->service_port_be,
		.generation = key->generation,
		.rule = key->rule,
		.group = key->group,
		.kind = key->kind,
		.verdict = key->verdict,
		.protocol = tuple->protocol,
		.reason = NW_END_none,
		.external_port_be = 0,
		.line = line,
	};
	nw_env_emit(&event);
}

// The decision whose audit fields count for a packet that `decided` has decided.
NW_STEP const struct nw_decision *nw_audit_decision(const struct nw_passage *passage,
						    const struct nw_decision *decided)
{
	if (!(decided->flags & NW_DECISION_ASKS_AUDIT))
		return decided;
	return nw_decision_of(passage->config, passage->generation, passage->audit);
}

// A denied or audited packet: counted always, told to the event stream if the limit leaves room for it.
NW_STEP void nw_report(struct nw_passage *passage, const struct nw_tuple *tuple, enum nw_event_kind kind,
		       enum nw_verdict verdict, __u32 line)
{
	if (passage->is_dry_run)
		return;
	const struct nw_decision *decided =
		nw_decision_of(passage->config, passage->generation, passage->decision);
	bool by_audit = decided && kind == NW_EVENT_audited && !(decided->flags & NW_DECISION_RAW_DENY);
	if (by_audit)
		decided = nw_audit_decision(passage, decided);
	struct nw_denial_key key = {
		.destination = tuple->destination,
		.rule = !decided   ? NW_NO_RULE
			: by_audit ? decided->audit_rule
				   : decided->rule,
		.group = !decided   ? NW_NO_GROUP
			 : by_audit ? decided->audit_group
				    : decided->group,
		.service_port_be =
			nw_is_icmp(tuple->protocol) ? passage->asked_port_be : tuple->destination_port_be,
		.generation = passage->generation,
		.kind = (__u8)kind,
		.verdict = (__u8)verdict,
		.protocol = tuple->protocol,
		.zero = 0,
	};
	__u64 now_ns = nw_env_now_coarse_ns(); // the cheap clock, once: under a flood it shows
	nw_count(&key, &tuple->source, passage->config->hash_seed, (__u32)(now_ns >> NW_TICK_SHIFT));
	__u64 *bucket = nw_env_bucket(NW_BUCKET_EVENTS);
	if (!bucket || !nw_take_token(bucket, now_ns, passage->config->event_interval_ns,
				      passage->config->event_burst_ns))
		return; // under a flood, nearly every packet
	nw_tell(&key, tuple, line);
}

// An allowed packet that a rule in audit mode would have denied.
NW_STEP void nw_report_audit(struct nw_passage *passage, const struct nw_tuple *tuple,
			     enum nw_verdict verdict)
{
	const struct nw_decision *decision =
		nw_decision_of(passage->config, passage->generation, passage->decision);
	if (decision && !(decision->flags & NW_DECISION_RAW_DENY))
		decision = nw_audit_decision(passage, decision);
	if (decision && decision->flags & (NW_DECISION_RAW_DENY | NW_DECISION_AUDIT_DENY))
		nw_report(passage, tuple, NW_EVENT_audited, verdict, 0);
}

// An ICMP flow is echo requests going out and echo replies coming in; its tuple says nothing of the type.
NW_STEP bool nw_echo_fits(const struct nw_packet *packet, const struct nw_flow_line *line)
{
	__u8 protocol = packet->tuple.protocol;
	if (!nw_is_icmp(protocol))
		return true;
	__u8 type = nw_is_inbound(line) ? nw_echo_reply(protocol) : nw_echo_request(protocol);
	return packet->icmp_type == type && packet->icmp_code == 0;
}

// Copies the line in `slot` if it serves this packet; an ICMP line must fit it, too. NW_READ_other: it does
// not.
NW_STEP enum nw_read nw_take_line(const struct nw_passage *passage, __u32 slot, struct nw_flow_line *line,
				  struct nw_flow_line **found)
{
	struct nw_flow_line *shared = nw_env_flow_line(slot);
	if (!shared)
		return NW_READ_busy;
	*found = shared;
	enum nw_read read = nw_read_sequenced(shared, line, NW_LINE_WORDS);
	if (read != NW_READ_stable)
		return read;
	return nw_line_matches(line, &passage->packet.tuple, passage->config) &&
			       nw_echo_fits(&passage->packet, line)
		       ? NW_READ_stable
		       : NW_READ_other;
}

// The line of this packet's direction, copied to `line`.
// NW_READ_busy: a line that may be the one is being written at this moment.
NW_STEP enum nw_read nw_find_line(struct nw_passage *passage, struct nw_flow_line *line,
				  struct nw_flow_line **found, __u32 *index)
{
	enum nw_read outcome = NW_READ_unused;
	for (__u32 i = 0; i < NW_NEAR_LINES; i++) {
		*index = (passage->flow_hash + i) & passage->config->flow_line_mask;
		enum nw_read read = nw_take_line(passage, *index, line, found);
		if (read == NW_READ_stable)
			return read;
		if (read == NW_READ_unused) {
			if (!nw_load(&passage->config->flows_move))
				return outcome;
			break;
		}
		if (read == NW_READ_busy)
			outcome = NW_READ_busy;
	}
	*index = nw_search(passage->config, &passage->packet.tuple, passage->flow_hash);
	if (*index >= NW_LINE_BUSY)
		return *index == NW_LINE_BUSY ? NW_READ_busy : outcome;
	enum nw_read read = nw_take_line(passage, *index, line, found);
	if (read != NW_READ_other)
		return read;
	return nw_load(&passage->config->flows_move) ? NW_READ_busy : outcome; // it may have moved just now
}

// Whether a flow has a line for this tuple, or may have.
NW_STEP bool nw_has_line(const struct nw_config *config, const struct nw_tuple *tuple)
{
	return nw_search(config, tuple, nw_flow_hash(tuple, config->hash_seed)) != NW_LINE_UNUSED;
}

// Whether an ICMP error is about a packet of a flow: then it belongs to that flow.
NW_STEP bool nw_quotes_flow(const struct nw_passage *passage)
{
	struct nw_tuple answer = passage->packet.tuple;
	return nw_quoted_answer(&passage->packet, &answer) && nw_has_line(passage->config, &answer);
}

// A flow that an older policy allowed meets a newer one. Allowed: stamped. Denied: marked, and the poller
// told.
NW_STEP enum nw_verdict nw_judge_again(struct nw_passage *passage, const struct nw_flow_line *line,
				       struct nw_flow_line *shared, __u32 index)
{
	struct nw_tuple tuple = nw_outbound_tuple(line);
	enum nw_verdict verdict = nw_ask_policy(passage, &tuple, nw_echo_request(tuple.protocol), 0);
	if (verdict == NW_VERDICT_forwarded_in_xdp) {
		nw_report_audit(passage, &tuple, verdict);
		nw_store(&shared->judged_generation, passage->generation);
	} else if (verdict != NW_VERDICT_dropped_no_policy) {
		nw_store(&shared->seen, (__u8)(line->seen | NW_SEEN_DENIED));
		nw_report(passage, &tuple, NW_EVENT_flow_denied, verdict, index);
	}
	return verdict;
}

// Whether the port's side fits the direction of the flow: nobody outside speaks for an inside address.
NW_STEP bool nw_side_fits(const struct nw_port *port, const struct nw_flow_line *line)
{
	return port->side == NW_SIDE_BOTH ||
	       port->side == (nw_is_inbound(line) ? NW_SIDE_OUTSIDE : NW_SIDE_INSIDE);
}

// XDP's own words of the line.
NW_STEP void nw_stamp(const struct nw_packet *packet, const struct nw_flow_line *line,
		      struct nw_flow_line *shared)
{
	__u8 seen = nw_seen_after(line->seen, packet->tcp_flags);
	if (seen != line->seen)
		nw_store(&shared->seen, seen);
	__u16 tick = nw_env_tick();
	if (tick != line->last_seen_ticks)
		nw_store(&shared->last_seen_ticks, tick);
	__u64 traffic = nw_load(&shared->traffic);
	nw_store(&shared->traffic, traffic + (1ull << NW_TRAFFIC_BYTES_BITS) + packet->frame_bytes);
}

// Whether a packet that belongs to a flow may go its way now: judged again if need be. If it may, `hop` says
// where.
NW_STEP enum nw_verdict nw_find_way(struct nw_passage *passage, const struct nw_flow_line *line,
				    struct nw_flow_line *shared, __u32 index, struct nw_next_hop *hop)
{
	const struct nw_policy_active *active = nw_env_policy_active();
	if (!shared || !active)
		return NW_VERDICT_dropped_no_policy;
	if (!nw_side_fits(passage->port, line))
		return NW_VERDICT_dropped_wrong_side;
	if (line->seen & NW_SEEN_DENIED)
		return NW_VERDICT_dropped_flow_denied;
	passage->generation = line->judged_generation;
	if (line->judged_generation != nw_load(&active->generation)) {
		enum nw_verdict verdict = nw_judge_again(passage, line, shared, index);
		if (verdict != NW_VERDICT_forwarded_in_xdp)
			return verdict;
	}
	if (nw_is_spent(&passage->packet))
		return NW_VERDICT_dropped_ttl;

	const struct nw_next_hop *shared_hop = nw_env_next_hop(line->next_hop);
	if (!shared_hop || nw_read_sequenced(shared_hop, hop, NW_NEXT_HOP_WORDS) != NW_READ_stable ||
	    !hop->mtu_bytes)
		return NW_VERDICT_dropped_no_next_hop;
	if (nw_wire_bytes(&passage->packet, NW_IS_TC ? passage->segment_bytes : 0) > hop->mtu_bytes)
		return NW_VERDICT_dropped_too_big;
	passage->egress_port = hop->port;
	return NW_VERDICT_forwarded_in_xdp;
}

// What the poller can do more about than XDP goes there, within a limit of its own; beyond it `verdict`
// stands.
NW_STEP enum nw_verdict nw_set_aside(const struct nw_passage *passage, enum nw_verdict verdict)
{
	__u64 *bucket = nw_env_bucket(NW_BUCKET_ASIDE);
	if (passage->is_dry_run || !bucket ||
	    !nw_take_token(bucket, nw_env_now_ns(), passage->config->miss_interval_ns,
			   passage->config->miss_burst_ns))
		return verdict;
	return NW_VERDICT_handed_to_poller;
}

// Neither end shall send what the port that it sends to, or the next one, cannot carry. False: only the
// poller finds out.
NW_STEP bool nw_fit_segments(struct nw_passage *passage, __u32 way_bytes)
{
	__u32 port_bytes = passage->port->mtu_bytes;
	return nw_clamp_mss(&passage->packet, port_bytes < way_bytes ? port_bytes : way_bytes,
			    NW_ENV_OPTION_STEPS);
}

// The packet belongs to a flow: judge again if need be, rewrite, and name the port it leaves on.
NW_STEP enum nw_verdict nw_follow(struct nw_passage *passage, const struct nw_flow_line *line,
				  struct nw_flow_line *shared, __u32 index)
{
	struct nw_next_hop hop;
	enum nw_verdict verdict = nw_find_way(passage, line, shared, index, &hop);
	if (verdict != NW_VERDICT_forwarded_in_xdp)
		return verdict;
	if (passage->packet.tcp_flags & NW_SEEN_SYN && !nw_fit_segments(passage, hop.mtu_bytes) &&
	    nw_set_aside(passage, verdict) == NW_VERDICT_handed_to_poller)
		return NW_VERDICT_handed_to_poller;
	nw_rewrite(&passage->packet, line, passage->config, &hop);
	nw_stamp(&passage->packet, line, shared);
	return NW_VERDICT_forwarded_in_xdp;
}

// Whether an allowed packet may begin a flow: a TCP SYN alone (RFC 9293 §3.5), any UDP, an ICMP echo request.
NW_STEP enum nw_verdict nw_may_begin(const struct nw_packet *packet)
{
	if (packet->tuple.protocol == NW_PROTOCOL_TCP) {
		__u8 flags = packet->tcp_flags & (NW_SEEN_SYN | NW_SEEN_ACK | NW_SEEN_FIN | NW_SEEN_RST);
		if (flags != NW_SEEN_SYN)
			return NW_VERDICT_dropped_no_flow;
	}
	if (nw_is_icmp(packet->tuple.protocol)) {
		if (packet->icmp_type == nw_echo_reply(packet->tuple.protocol))
			return NW_VERDICT_dropped_no_flow;
		if (packet->icmp_type != nw_echo_request(packet->tuple.protocol) || packet->icmp_code)
			return NW_VERDICT_dropped_icmp_type;
	}
	return nw_is_spent(packet) ? NW_VERDICT_dropped_ttl : NW_VERDICT_handed_to_poller;
}

// The packet belongs to no flow. Policy knows who may ask the DNS proxy, and at which addresses.
NW_STEP enum nw_verdict nw_meet(struct nw_passage *passage)
{
	const struct nw_packet *packet = &passage->packet;
	enum nw_verdict verdict = nw_own_address(passage);
	bool is_own = verdict != NW_UNDECIDED;
	if (is_own && (verdict == NW_VERDICT_passed_to_kernel ||
		       packet->tuple.destination_port_be != NW_BE16(NW_PORT_DNS)))
		return verdict;
	if (passage->port->side == NW_SIDE_OUTSIDE)
		return is_own ? verdict : NW_VERDICT_dropped_no_flow;
	verdict = nw_ask_policy(passage, &packet->tuple, packet->icmp_type, packet->icmp_code);
	if (verdict == NW_VERDICT_passed_to_kernel)
		return verdict;
	if (is_own) {
		passage->decision = NW_NO_DECISION;
		return NW_VERDICT_dropped_own_address;
	}
	if (verdict != NW_VERDICT_forwarded_in_xdp) {
		if (verdict != NW_VERDICT_dropped_no_policy)
			nw_report(passage, &packet->tuple, NW_EVENT_denied, verdict, 0);
		return verdict;
	}
	verdict = nw_may_begin(packet);
	if (verdict != NW_VERDICT_handed_to_poller)
		return verdict;
	if (passage->is_dry_run)
		return verdict;
	nw_report_audit(passage, &packet->tuple, verdict);
	__u64 *bucket = nw_env_bucket(NW_BUCKET_MISSES);
	if (!bucket || !nw_take_token(bucket, nw_env_now_ns(), passage->config->miss_interval_ns,
				      passage->config->miss_burst_ns))
		return NW_VERDICT_dropped_poller_busy;
	return NW_VERDICT_handed_to_poller;
}

// A fragment or a packet with options, as `verdict` says: the poller remembers first fragments, which
// alone have ports, and walks options. What is for this host and no SNAT address goes to its own stack: that
// puts nothing together without a first fragment, and the first one is judged here as if it were whole.
NW_STEP enum nw_verdict nw_meet_unusual(struct nw_passage *passage, enum nw_verdict verdict_without_poller)
{
	const struct nw_packet *packet = &passage->packet;
	bool is_first = !nw_is_later_fragment(packet);
	bool is_external = nw_is_for_external(&packet->tuple);
	enum nw_verdict verdict = NW_UNDECIDED;
	if (!is_external || (is_first && !nw_has_line(passage->config, &packet->tuple)))
		verdict = nw_own_address(passage);
	if (verdict == NW_VERDICT_passed_to_kernel || (verdict != NW_UNDECIDED && !is_external))
		return is_first ? verdict : NW_VERDICT_passed_to_kernel;
	return nw_set_aside(passage, verdict_without_poller);
}

// Whether the sender of a packet that ends here is told: then the poller writes to it.
NW_STEP bool nw_is_answered(const struct nw_passage *passage, enum nw_verdict verdict)
{
	return verdict == NW_VERDICT_dropped_ttl || verdict == NW_VERDICT_dropped_too_big ||
	       (verdict == NW_VERDICT_dropped_own_address && passage->packet.udp &&
		passage->port->side != NW_SIDE_OUTSIDE);
}

// Before flows and policy: it holds for connections that stand, too.
NW_STEP bool nw_meets_block(const struct nw_passage *passage)
{
	const struct nw_tuple *tuple = &passage->packet.tuple;
	return passage->config->has_blocks && !passage->packet.is_ipv6 &&
	       (nw_env_is_blocked(tuple->destination.word_be[3]) ||
		nw_env_is_blocked(tuple->source.word_be[3]));
}

// One frame that came in on port `ingress`. `passage` tells the caller where and why.
NW_STEP enum nw_verdict nw_corridor(struct nw_cursor frame, __u32 ingress, bool is_dry_run,
				    struct nw_passage *passage)
{
	const struct nw_config *config = nw_env_config();
	passage->is_dry_run = is_dry_run;
	passage->generation = 0;
	passage->decision = NW_NO_DECISION;
	passage->audit = 0;
	passage->asked_port_be = 0;
	passage->flow_hash = 0;
	passage->egress_port = 0;
	if (!config || ingress >= NW_PORT_LIMIT)
		return NW_VERDICT_dropped_no_policy;
	passage->config = config;
	passage->port = &config->port[ingress];
	enum nw_verdict verdict = nw_parse(frame, passage->port->mac, passage->port->zone, &passage->packet);
	if (verdict == NW_VERDICT_dropped_ipv6 && nw_env_ipv6())
		verdict = nw_read_ipv6(frame, passage->port->mac, &passage->packet);
	if (verdict == NW_VERDICT_dropped_fragment || verdict == NW_VERDICT_dropped_ip_options)
		return nw_meets_block(passage) ? NW_VERDICT_dropped_blocked
					       : nw_meet_unusual(passage, verdict);
	if (verdict != NW_UNDECIDED)
		return nw_may_be_link_service(verdict) ? nw_admit_link_service(passage, verdict)
						       : nw_filter_link_control(frame, passage->port->side,
										verdict, &passage->packet);
	if (nw_meets_block(passage))
		return NW_VERDICT_dropped_blocked;
	passage->flow_hash = nw_flow_hash(&passage->packet.tuple, config->hash_seed);
	if (is_dry_run)
		return nw_meet(passage);
	struct nw_flow_line line, *shared = 0;
	__u32 index = 0;
	switch (nw_find_line(passage, &line, &shared, &index)) {
	case NW_READ_stable:
		if (config->has_blocks && line.external != NW_NOT_TRANSLATED && nw_is_inbound(&line) &&
		    nw_env_is_blocked(line.inside.word_be[3]))
			return NW_VERDICT_dropped_blocked; // the packet itself names the SNAT address
		// XDP cannot tell a checksum that was left undone from the one in 65,536 that looks so.
		if (!NW_IS_TC && passage->port->meets_partial && nw_may_be_partial(&passage->packet) &&
		    nw_set_aside(passage, NW_UNDECIDED) == NW_VERDICT_handed_to_poller)
			return NW_VERDICT_handed_to_poller;
		// Any datagram of a merged UDP packet may be a QUIC Initial.
		if (line.kind & NW_LINE_BY_NAME &&
		    (nw_may_greet(&passage->packet, &line) ||
		     (NW_IS_TC && passage->segment_bytes && passage->packet.udp)))
			return nw_set_aside(passage, NW_VERDICT_dropped_poller_busy);
		verdict = nw_follow(passage, &line, shared, index);
		if (verdict == NW_VERDICT_forwarded_in_xdp)
			return verdict;
		break;
	case NW_READ_busy: // perhaps this packet's own line: the poller knows; not charged to the limiter
		return NW_VERDICT_handed_to_poller;
	default:
		if (nw_is_icmp_error(&passage->packet) && nw_quotes_flow(passage))
			return nw_set_aside(passage, NW_VERDICT_dropped_poller_busy);
		verdict = nw_meet(passage);
	}
	return nw_is_answered(passage, verdict) ? nw_set_aside(passage, verdict) : verdict;
}
