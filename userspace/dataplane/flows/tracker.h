// The poller's core: one frame in, one verdict out, and every flow that lives from its first packet to its
// end.
//
//   handle ─► the corridor of XDP, over the same memory ─┬─ a flow that began meanwhile: follow it
//                                                        └─ a first packet: address, port, next hops,
//                                                           both lines published, then the frame rewritten
//   advance ─► each flow is looked at every 10 s or at its deadline, whichever is first;
//              a table that fills up doubles (growth.cpp)
//
// Pure: time, randomness, next hops and the reader of events are given. One thread.
#pragma once

#include "abi/config.h"
#include "abi/denial.h"
#include "abi/event.h"
#include "abi/flow.h"
#include "abi/gateway.h"
#include "abi/handoff.h"
#include "abi/ipv6.h"
#include "abi/policy.h"
#include "abi/proxy.h"
#include "abi/verdict.h"
#include "dataplane/flows/admission.h"
#include "dataplane/flows/flow_names.h"
#include "dataplane/flows/flow_observer.h"
#include "dataplane/flows/flow_rules.h"
#include "dataplane/flows/flow_table.h"
#include "dataplane/flows/fragments.h"
#include "dataplane/flows/hello_reassembly.h"
#include "dataplane/flows/icmp_answer.h"
#include "dataplane/flows/notes.h"
#include "dataplane/flows/ports.h"
#include "dataplane/flows/sweep.h"
#include "dataplane/flows/wheel.h"
#include "policy/model/abi_address.h"
#include "policy/model/flow_details.h"
#include "policy/sets/tables/set_tables.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

struct nw_passage;

namespace neuwerk::dataplane {

// What the poller shares with neuwerkd and XDP; outlives the tracker.
struct DataplaneMemory {
	const nw_config *config;
	const nw_policy_active *active;
	std::span<const nw_policy_node> nodes;  // both halves
	std::span<const nw_decision> decisions; // both halves
	std::span<nw_flow_line> lines;          // config->flow_line_mask + 1, and what they may grow to
	std::span<const nw_next_hop> hops;
	std::span<nw_denial_set> denials = {}; // the poller's own row; empty: nothing is counted per key
	std::span<const __u64> grants = {};    // both halves; empty: nothing is granted
	nw_config *growing = nullptr;          // `config`, to write; null: the table keeps its size
	std::function<bool(std::uint32_t line_count)> map_lines =
		{};                                // that neuwerkd has made; false: it failed
	const nw_ipv6_config *ipv6 = nullptr;      // null: IPv6 is not forwarded
	const nw_host_rules *host_rules = nullptr; // null: `config` has all host services
	const nw_proxy_config *proxy = nullptr;    // null: no connection is steered to the proxy
	std::span<__u64> tags = {};                // empty: the table has no tags
	sets::SetTables sets = {};
	std::span<const nw_gateway_policy> gateways = {}; // both banks, or none
	const nw_nat_config *nat = nullptr;               // null: as a zeroed one
	nw_slow_path *slow_path = nullptr;
	const nw_set_membership *only_membership =
		nullptr; // replaces `sets` for a question about one address
};

class NextHops {
public:
	virtual ~NextHops() = default;

	// Index of the next hop towards an address; its resolution is started if need be (until it is
	// done, its mtu_bytes is 0). 0: there is no route, or no room.
	virtual std::uint16_t resolve(const Address &address) = 0;
	// The same for the packets of a flow that arrive on `port`, by the routing rules. Replies are the
	// packets to the inside host.
	virtual std::uint16_t resolve_flow(const nw_flow_line &flow, bool is_reply, std::uint8_t /*port*/)
	{
		return resolve(model::from_abi(is_reply ? flow.inside : flow.remote));
	}
	// Whether a route or a rule drops the packets to the remote host, or sends them to no data port.
	[[nodiscard]] virtual bool is_diverted(const nw_flow_line & /*flow*/, std::uint8_t /*port*/)
	{
		return false;
	}
	// The source address that masquerade would take through a next hop; unspecified: none.
	[[nodiscard]] virtual Address masquerade_address(std::uint16_t /*index*/, const Address & /*remote*/)
	{
		return {};
	}
	// The same as resolve() among the routes through one port.
	virtual std::uint16_t resolve_through(const Address & /*address*/, std::uint8_t /*port*/)
	{
		return 0;
	}
	// Whether the next hop is that host itself, and no router.
	[[nodiscard]] virtual bool is_direct(std::uint16_t /*index*/, const Address & /*address*/) const
	{
		return false;
	}

	// A flow line begins or ceases to use an index, which stays what it is meanwhile. False: the index
	// means nothing (a line from a former life).
	virtual bool hold(std::uint16_t index) = 0;
	virtual void release(std::uint16_t index) = 0;

	// The address that this host would speak from towards another; unspecified: none.
	virtual Address source_towards(const Address &address)
	{
		(void)address;
		return {};
	}

	// Changes when routes did: every flow then asks again within 10 s.
	[[nodiscard]] virtual std::uint32_t route_epoch() const
	{
		return 0;
	}
};

// What a flow carried; zero for events that are not its end.
struct FlowTraffic {
	FlowTotals out{};
	FlowTotals in{};
	model::FlowDetails details{}; // also of its start
	std::string server_name = {}; // or the Host, if the policy has allowed one
};

class EventSink {
public:
	virtual ~EventSink() = default;
	virtual void event(const nw_event &event, const FlowTraffic &traffic) = 0;
	// `server_name` is empty where it could not be read.
	virtual void mismatch(const nw_event &of_flow, const std::string & /*server_name*/)
	{
		event(of_flow, {});
	}
	virtual void tls_denied(const nw_event &of_flow, const std::string & /*server_name*/,
				const std::string & /*detail*/)
	{
		event(of_flow, {});
	}
};

struct Outcome {
	nw_verdict verdict;
	std::uint8_t egress_port = 0;  // of a forwarded frame: index into config->port
	std::uint16_t awaited_hop = 0; // with dropped_no_next_hop: the hop that is being resolved; 0: none
	std::uint16_t piece_bytes = 0; // forwarded, but in pieces of this size (flows/pieces.h); 0: whole
	IcmpError answer = {};         // what the sender of a dropped packet is told
};

struct TrackerStatus {
	std::uint64_t active_flows = 0;
	std::uint64_t adopted_flows = 0;
	std::uint64_t allowed_names = 0, denied_names = 0; // TLS and QUIC server names
};

class FlowInspector;
struct FlowRoutes;

class Tracker {
public:
	using Random = std::function<std::uint32_t()>; // uniform over all values

	// Takes over what the table holds: see adopt.cpp. `now_ns` is CLOCK_MONOTONIC, as everywhere.
	Tracker(const DataplaneMemory &memory, NextHops &next_hops, EventSink &sink, Random random,
		std::uint64_t now_ns);

	// Rewrites a forwarded frame in place. The caller sends it and counts the verdict. `handoff` is what
	// stands in front of the frame, if anything: it is believed only when it proves itself.
	[[nodiscard]] Outcome handle(std::span<std::uint8_t> frame, std::uint8_t ingress_port,
				     const nw_handoff *handoff, std::uint64_t now_ns);

	// Handles a merged TCP packet in one piece, with the same result as for its segments. Its checksum is
	// neither checked nor kept. Returns nothing, and changes nothing, if the caller must split the
	// packet.
	[[nodiscard]] std::optional<Outcome> handle_whole(std::span<std::uint8_t> frame,
							  std::uint8_t ingress_port,
							  std::uint16_t segment_bytes, std::uint64_t now_ns);

	// Starts to fetch what handle() will read if the frame begins a flow. Called for a whole burst first,
	// the waits for memory overlap. Safe from every thread.
	void expect(std::span<std::uint8_t> frame, std::uint8_t ingress_port) const;

	// An event that XDP emitted; passed on to the sink too.
	void on_event(const nw_event &event, std::uint64_t now_ns);

	// Looks at up to `budget` lines that are due.
	void advance(std::uint64_t now_ns, int budget);
	[[nodiscard]] std::optional<std::uint64_t> next_due_ns() const;

	// For readers in other threads.
	[[nodiscard]] TrackerStatus status() const;
	[[nodiscard]] std::uint64_t translated_flows(std::uint8_t external) const; // to config->external[]
	[[nodiscard]] const UsageReport &usage() const
	{
		return admission_.report();
	}
	[[nodiscard]] bool is_copy(std::uint32_t outbound) const;
	[[nodiscard]] const FlowTable &table() const;
	[[nodiscard]] const FlowNotes &notes() const;
	[[nodiscard]] std::string server_name(std::uint32_t index) const
	{
		return names_.name_of(index);
	}
	[[nodiscard]] const FlowRules &tls_rules() const
	{
		return tls_rules_;
	}

private:
	friend class FlowAccess;
	friend class FlowCopies;

	struct Pair { // both lines of a flow
		std::uint32_t outbound;
		std::uint32_t inbound;
	};
	struct Route { // next hops of both directions of a new flow
		std::uint16_t outbound = 0;
		std::uint16_t inbound = 0;
	};
	struct Visit; // one frame in handle()

	static constexpr std::uint64_t longest_look_ns =
		10'000'000'000; // NW_TRAFFIC_BYTES_BITS relies on it.
	static constexpr std::uint64_t takeover_wait_ns = 4'000'000'000;
	static constexpr std::uint64_t uplink_check_period_ns = tick_ns / 4;

	void adopt(std::uint64_t now_ns);
	bool adopt_flow(std::uint32_t outbound, const nw_flow_line &line, std::uint64_t now_ns);
	[[nodiscard]] bool is_sound(std::uint32_t index, const nw_flow_line &line) const;

	[[nodiscard]] nw_verdict parse(Visit &visit, std::span<std::uint8_t> frame,
				       std::uint8_t ingress_port) const;
	[[nodiscard]] bool may_stay_whole(Visit &visit, const nw_flow_line &line, std::uint32_t index);
	[[nodiscard]] Outcome pass(Visit &visit, const nw_handoff *handoff);
	[[nodiscard]] Outcome meet(Visit &visit, const nw_handoff *handoff);
	[[nodiscard]] Outcome begin(Visit &visit);
	[[nodiscard]] nw_verdict plan(Visit &visit, nw_flow_line &line);
	[[nodiscard]] Outcome open(Visit &visit, FlowTable::Found &flow, const FlowRule &rule);
	[[nodiscard]] bool starts_hairpin(Visit &visit);
	[[nodiscard]] Outcome follow_hairpin(Visit &visit, const FlowTable::Found &flow);
	[[nodiscard]] Outcome finish(Visit &visit);
	[[nodiscard]] Outcome follow(Visit &visit, nw_flow_line &line, std::uint32_t index);
	[[nodiscard]] std::optional<Outcome> carry_error(Visit &visit);
	[[nodiscard]] std::optional<Outcome> inspect(Visit &visit, const nw_flow_line &line,
						     std::uint32_t index);
	[[nodiscard]] const nw_decision *denial_by_name(const nw_flow_line &line, std::string_view name,
							nw_passage &passage) const;
	[[nodiscard]] nw_verdict check_server_name(Visit &visit, const nw_flow_line &line,
						   std::uint32_t index);
	[[nodiscard]] nw_verdict plan_name_check(Visit &visit, const nw_decision *decision,
						 nw_flow_line &line);
	[[nodiscard]] bool recheck_shared_address(Visit &visit, nw_flow_line &line, std::uint32_t index);
	[[nodiscard]] nw_verdict check_before_inspection(Visit &visit, const nw_flow_line &line);
	[[nodiscard]] bool allows_nameless_hello(Visit &visit, const nw_flow_line &line, std::uint32_t index);
	[[nodiscard]] bool allows_nameless(Visit &visit, const nw_flow_line &line);
	[[nodiscard]] bool may_name(Visit &visit, const nw_flow_line &line, std::uint32_t index,
				    const std::string &name);
	void deny_by_name(std::uint32_t index, const nw_flow_line &line, bool resets, std::uint64_t now_ns);
	void report_name(Visit visit, const nw_flow_line &line, std::uint32_t index,
			 const nw_decision *decision, const std::string &name, bool passes);
	void recheck_names(std::uint64_t now_ns, int budget);
	void end_if_denied(std::uint32_t index, std::uint64_t now_ns);
	[[nodiscard]] std::uint16_t bytes_towards(std::uint16_t next_hop) const;
	[[nodiscard]] IcmpError answer_to(Visit &visit, nw_verdict verdict);
	[[nodiscard]] bool comes_from_inside(Visit &visit);
	[[nodiscard]] bool proves_itself(const Visit &visit, const nw_handoff &handoff) const;
	[[nodiscard]] nw_verdict claim(const Admission::Request &request, const Route &route);
	[[nodiscard]] Outcome choose_route(Visit &visit, const nw_flow_line &line, Route &route);
	[[nodiscard]] FlowRoutes routes() const;
	[[nodiscard]] Outcome forward_echo_reply(Visit &visit);
	[[nodiscard]] std::optional<Pair> publish(const nw_flow_line &flow, const Route &route,
						  std::uint64_t now_ns);

	void grow(std::uint64_t now_ns);
	void double_table(std::uint64_t now_ns);
	void move_lines(std::uint64_t now_ns);
	[[nodiscard]] bool move(std::uint32_t index, std::uint64_t now_ns);

	void prefetch(std::uint32_t index) const;
	[[nodiscard]] std::uint64_t first_look_ns(const nw_flow_line &out, std::uint64_t now_ns) const;
	void look_at(std::uint32_t index, std::uint64_t now_ns);
	void look_at_flow(Pair pair, const nw_flow_line &out, std::uint64_t now_ns);
	[[nodiscard]] bool routes_are_in_doubt(std::uint64_t now_ns);
	enum class Uplink : std::uint8_t { kept, awaited, awaited_from_peer, lost };
	[[nodiscard]] Uplink check_uplink(Pair pair, const nw_flow_line &out, const nw_flow_line &in,
					  std::uint64_t now_ns);
	void follow_routes(Pair pair, const nw_flow_line &out, const nw_flow_line &in);
	void follow_route(std::uint32_t index, const nw_flow_line &line, std::uint16_t next_hop,
			  nw_side wrong_side);
	void end(Pair pair, const nw_flow_line &out, nw_end_reason reason, std::uint64_t now_ns);
	[[nodiscard]] bool has_lost_address(Pair pair, const nw_flow_line &out) const;
	void deny(std::uint32_t index, std::uint64_t now_ns);
	void evict(std::uint32_t outbound, std::uint64_t now_ns);
	void track(Pair pair, std::uint64_t now_ns);
	[[nodiscard]] bool policy_is_new(std::uint64_t now_ns);
	void note_change(std::uint32_t index);
	[[nodiscard]] bool follow_lease(Pair pair, const nw_flow_line &out, const nw_flow_line &in,
					std::uint64_t now_ns);
	void bury(std::uint32_t index, std::uint64_t now_ns);

	DataplaneMemory memory_;
	NextHops &next_hops_;
	EventSink &sink_;
	Random random_;
	FlowTable table_;
	FlowNotes notes_;
	ExternalPorts ports_;
	Admission admission_;
	Wheel wheel_;
	Fragments fragments_;
	Greetings greetings_;
	FlowNames names_;
	FlowRules tls_rules_;
	FlowInspector *inspector_ = nullptr;             // Without one, no flow passes a TLS rule.
	std::atomic<FlowObserver *> observer_ = nullptr; // only in a pair
	Sweep sweep_{*memory_.config, table_.size()};
	struct {
		std::uint64_t due_ns = 0;
		std::uint32_t next = 0;   // while lines move: the first one that was not looked at
		bool is_one_left = false; // before it: there was no place for it
	} growth_;
	__u64 event_bucket_ = 0; // path/limit.h, as each CPU has one
	__u64 answer_bucket_ = 0;
	std::uint32_t generation_ = 0;
	std::uint64_t policy_is_new_until_ns_ = 0;
	std::uint32_t route_epoch_ = 0;
	std::uint64_t routes_changed_ns_ = 0, routes_doubted_until_ns_ = 0;
	std::atomic<std::uint64_t> active_flows_ = 0;
	std::atomic<std::uint64_t> adopted_flows_ = 0;
	std::atomic<std::uint64_t> allowed_names_ = 0, denied_names_ = 0;
};

} // namespace neuwerk::dataplane
