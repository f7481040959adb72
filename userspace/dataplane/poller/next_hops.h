// The next-hop array: which index means which neighbour, and what its MAC is at the moment.
//
// An index belongs to one neighbour on one port for as long as a flow line uses it (hold, release), because
// XDP follows the index in the line. What the kernel says about the neighbour changes the entry in place,
// under its sequence. The array is pinned: entries name their neighbour, so that a restarted poller takes
// them over.
//
// The kernel's reports are never believed, they may be old or incomplete: they put an entry or a port in
// doubt, and what is in doubt is read anew. So a report that is lost, late or repeated does no harm.
#pragma once

#include "abi/config.h"
#include "dataplane/flows/tracker.h"
#include "dataplane/routing/rule_set.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace neuwerk::dataplane {

struct Neighbour {
	std::uint32_t ifindex;
	Address address;

	bool operator==(const Neighbour &) const = default;
};

using Mac = std::array<std::uint8_t, 6>;

struct KnownNeighbour {
	Mac mac;
	bool is_kept; // the kernel keeps it resolved by itself, or somebody has set it by hand
};

struct Link {
	Mac mac;
	std::uint16_t mtu_bytes; // layer 3
	bool is_up;              // with carrier

	bool operator==(const Link &) const = default;
};

// The kernel, which owns routes, neighbours and links: each answer is what it knows now.
class Kernel {
public:
	virtual ~Kernel() = default;
	// As routing::look_up().
	virtual routing::Lookup route(const Address &destination, std::uint32_t table_mark) = 0;
	virtual std::vector<netlink::InterfaceAddress> ipv4_addresses(std::uint32_t /*ifindex*/)
	{
		return {};
	}
	// The route through one interface. Routing rules may select by `source`, unless it is unspecified.
	virtual std::optional<Neighbour> route_through(const Address & /*destination*/,
						       std::uint32_t /*ifindex*/, const Address & /*source*/)
	{
		return {};
	}
	// What this host would send to that address from; unspecified: nothing goes there.
	virtual Address source_towards(const Address &destination)
	{
		(void)destination;
		return {};
	}
	// Empty: it has no MAC by which the neighbour may be reached.
	virtual std::optional<KnownNeighbour> neighbour(Neighbour neighbour) = 0;
	virtual std::optional<Link> link(std::uint32_t ifindex) = 0; // empty: there is none
	// Has the neighbour asked for at once, whatever was tried before, and keeps it resolved from then on.
	// One that somebody has set by hand stays as it is.
	virtual void manage(Neighbour neighbour) = 0;
	virtual void forget(Neighbour neighbour) = 0;

	virtual std::uint64_t now_ns() = 0; // CLOCK_MONOTONIC
	// NextHopTable::look is called at this time, if not before.
	virtual void wake_at(std::uint64_t time_ns) = 0;
};

class NextHopTable final : public NextHops {
public:
	// While a neighbour that flows use is silent, it is asked for after this pause, which doubles up to
	// the longest. One that no flow uses is asked for a few times for each packet that wants to go there.
	static constexpr std::uint64_t first_pause_ns = 50'000'000, longest_pause_ns = 400'000'000;
	static constexpr std::uint8_t asks_without_flow = 6;
	// Of hosts on a link; gateways are few and always asked. Each one costs a broadcast.
	static constexpr std::uint64_t asks_per_second = 200, ask_burst = 1'000;
	// How long a MAC stays in use that the kernel has forgotten or gets no answer from: what itself takes
	// to give a neighbour up.
	static constexpr std::uint64_t trust_ns = 3'000'000'000;

	// Takes over the entries that name a neighbour on a port of `config`, and doubts them. `hops[0]`
	// stays unused. `ipv6_neighbours` is as long as `hops` (abi/ipv6.h).
	NextHopTable(std::span<nw_next_hop> hops, std::span<nw_address> ipv6_neighbours,
		     const nw_config &config, Kernel &kernel);

	std::uint16_t resolve(const Address &address) override;
	std::uint16_t resolve_flow(const nw_flow_line &flow, bool is_reply, std::uint8_t port) override;
	[[nodiscard]] bool is_diverted(const nw_flow_line &flow, std::uint8_t port) override;
	[[nodiscard]] Address masquerade_address(std::uint16_t index, const Address &remote) override;
	std::uint16_t resolve_through(const Address &address, std::uint8_t port) override;
	[[nodiscard]] bool is_direct(std::uint16_t index, const Address &address) const override
	{
		return neighbour_of(index).address == address;
	}
	bool hold(std::uint16_t index) override;
	void release(std::uint16_t index) override;
	Address source_towards(const Address &address) override
	{
		return kernel_.source_towards(address);
	}
	[[nodiscard]] std::uint32_t route_epoch() const override
	{
		return route_epoch_;
	}

	// Something about it may have changed. look() finds out.
	void doubt(Neighbour neighbour);
	void doubt_link(std::uint32_t ifindex); // or its addresses
	void doubt_everything();
	void on_routes_changed();
	void set_rules(routing::RuleSet rules);
	[[nodiscard]] const routing::RuleSet &rules() const
	{
		return rules_;
	}

	// Reads what is in doubt and asks for neighbours that are missed.
	void look();

	// Frees a few indices that nobody has used for some minutes, and doubts a few others. Call it about
	// once a second.
	void tidy(std::uint64_t now_ns);

	// A port is another device than when this table was made: its sockets are gone.
	[[nodiscard]] bool has_lost_port() const;

	// Until it does, routes and addresses of IPv6 change nothing here.
	[[nodiscard]] bool has_met_ipv6() const
	{
		return has_met_ipv6_;
	}

	// Grows whenever an entry became usable.
	[[nodiscard]] std::uint64_t resolved_count() const
	{
		return resolved_count_;
	}
	// From any thread.
	[[nodiscard]] std::uint32_t unresolved() const
	{
		return unresolved_.load(std::memory_order_relaxed);
	}

private:
	static constexpr std::uint32_t slot_count = 2 * NW_NEXT_HOP_LIMIT;
	static constexpr std::uint32_t cache_lines = 4096;
	static constexpr std::uint8_t any_port = NW_PORT_LIMIT;
	struct Use {
		std::uint32_t holders = 0;
		std::uint8_t asks_left = 0; // while there are no holders
		bool is_named = false;
		bool is_gateway = false;
		bool is_doubted = false;         // in doubted_
		bool is_missed = false;          // in missed_
		std::uint64_t idle_since_ns = 0; // 0: not yet noticed by tidy()
		std::uint64_t lost_ns = 0;       // when the kernel ceased to have a MAC for it; 0: it has one
		std::uint64_t pause_ns = 0;
		std::uint64_t next_ask_ns = 0;
	};
	struct Cached {
		Address address;
		std::uint32_t scope = 0; // a port, any_port, or the mark of a table
		std::uint16_t index = 0; // 0: no next hop on a data port
		routing::Outcome outcome = routing::Outcome::missing;
		bool is_valid = false;
	};
	struct PortState {
		std::uint32_t ifindex = 0;
		Link link{};
		bool is_doubted = true;
		std::optional<std::vector<netlink::InterfaceAddress>> addresses = {}; // nothing: not read yet
	};

	void adopt();
	[[nodiscard]] bool is_layer3(std::uint8_t port) const
	{
		return config_.port[port].flags & NW_PORT_LAYER3;
	}
	void follow_layer3_port(std::uint8_t port);
	[[nodiscard]] std::optional<Neighbour> route_through(const Address &address, std::uint8_t port);
	[[nodiscard]] const Cached &look_up(const Address &address, std::uint32_t scope);
	void fill(Cached &cached);
	[[nodiscard]] Cached look_up_flow(const nw_flow_line &flow, bool is_reply, std::uint8_t port);
	[[nodiscard]] std::optional<std::uint8_t> port_of(std::uint32_t ifindex) const;
	[[nodiscard]] std::uint16_t index_of(Neighbour neighbour);
	[[nodiscard]] Neighbour neighbour_of(std::uint16_t index) const;
	[[nodiscard]] std::uint32_t slot_of(Neighbour neighbour) const;
	void name(std::uint16_t index);
	void unname(std::uint16_t index);
	void set(std::uint16_t index, const nw_next_hop &hop);

	// neighbour_care.cpp
	void doubt(std::uint16_t index);
	void read_link(PortState &port);
	void read(std::uint16_t index);
	void find(std::uint16_t index, const Mac &mac);
	void lose(std::uint16_t index);
	void want(std::uint16_t index);
	[[nodiscard]] bool care_for(std::uint16_t index, std::uint64_t now_ns, std::uint64_t &next_ns);
	[[nodiscard]] bool may_ask(const Use &use, std::uint64_t now_ns);

	std::span<nw_next_hop> hops_;
	std::span<nw_address> ipv6_neighbours_;
	bool has_met_ipv6_ = false;
	const nw_config &config_;
	Kernel &kernel_;
	routing::RuleSet rules_;
	std::vector<Use> uses_;
	std::vector<std::uint16_t> slots_; // neighbour to index, linear probing; 0: empty
	std::vector<std::uint16_t> free_;  // a stack
	std::vector<std::uint16_t> doubted_, missed_;
	std::array<Cached, cache_lines> cache_{};
	std::array<PortState, NW_PORT_LIMIT> ports_{};
	std::uint32_t hand_ = 1;               // where tidy() goes on
	std::uint64_t asks_paid_until_ns_ = 0; // a token bucket, as a time
	std::uint64_t routes_changed_ns_ = 0;
	std::uint64_t resolved_count_ = 0;
	std::uint32_t route_epoch_ =
		1; // flows that are taken over ask again: routes may have changed meanwhile
	std::atomic<std::uint32_t> unresolved_ = 0;
};

} // namespace neuwerk::dataplane
