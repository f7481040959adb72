// Evaluates the host's routing rules for a forwarded packet, as the kernel would if it forwarded it.
//
// The kernel cannot be asked: it refuses the lookup because forwarding is off. It is therefore asked only for
// the route in each table that a matching rule names. A packet has no mark, no TOS bits and the user id 0.
#pragma once

#include "base/netlink/rules.h"
#include "base/netlink/tables.h"

#include <span>

namespace neuwerk::routing {

inline constexpr std::size_t rule_limit_count = 4096; // of one family; with more, none is followed

struct Packet {
	Address source, destination;
	std::uint32_t ifindex = 0; // of the incoming interface
	std::uint8_t protocol = 0;
	std::uint16_t source_port = 0, destination_port = 0; // 0 unless the protocol is TCP or UDP
};

enum class Outcome : std::uint8_t {
	missing, // There is no route.
	refused, // A route or a rule drops the packet, or delivers it to this host.
	routed,
};

struct Lookup {
	Outcome outcome = Outcome::missing;
	netlink::NextHop hop = {};
};
// Looks in the table that `mark` selects. With the mark 0, the kernel evaluates all rules as for this host.
[[nodiscard]] Lookup look_up(netlink::Socket &socket, const Address &destination, std::uint32_t mark);

// Whether the rule is one of Neuwerk's, or only delivers packets to this host or to a VRF.
[[nodiscard]] bool is_ignored(const netlink::Rule &rule);
// Whether the rule can treat a forwarded packet differently from one of this host.
[[nodiscard]] bool is_selective(const netlink::Rule &rule);

class RuleSet {
public:
	struct Entry {
		netlink::Rule rule;
		std::uint32_t input_ifindex; // 0: none is named, or it does not exist
		std::uint32_t table_mark;    // 0: neuwerkd has not added the table rule yet
	};
	struct Decision {
		Outcome outcome = Outcome::missing;
		std::uint32_t table_mark = 0; // 0: the host's own packets take the same route
		const Entry *entry = nullptr; // null: no rule decided, or the rules were not evaluated
	};

	RuleSet() = default;
	RuleSet(std::span<const netlink::Rule> ipv4, std::span<const netlink::Rule> ipv6,
		const std::function<std::uint32_t(const std::string &)> &ifindex_of);
	[[nodiscard]] static Result<RuleSet> read();

	[[nodiscard]] bool has_selective_rules() const
	{
		return has_selective_rules_;
	}
	[[nodiscard]] bool exceeds_limit() const
	{
		return exceeds_limit_;
	}
	[[nodiscard]] std::span<const Entry> entries(bool is_ipv4) const
	{
		return is_ipv4 ? ipv4_ : ipv6_;
	}

	// `look_up` takes a mark and returns an Outcome. Its last call is the one that has found the route.
	[[nodiscard]] Decision route(const Packet &packet, const auto &look_up) const
	{
		return is_like_host(packet) ? Decision{look_up(0U)} : evaluate(packet, look_up);
	}
	[[nodiscard]] static bool matches(const Entry &entry, const Packet &packet);

private:
	[[nodiscard]] bool is_like_host(const Packet &packet) const;

	[[nodiscard]] Decision evaluate(const Packet &packet, const auto &look_up) const
	{
		std::uint32_t next_priority = 0;
		for (const Entry &entry : entries(packet.destination.is_ipv4())) {
			const netlink::Rule &rule = entry.rule;
			if (rule.priority < next_priority || rule.action == FR_ACT_NOP ||
			    !matches(entry, packet))
				continue;
			if (rule.action == FR_ACT_GOTO)
				next_priority = rule.goto_priority;
			else if (rule.action != FR_ACT_TO_TBL)
				return {Outcome::refused, 0, &entry};
			else if (entry.table_mark == 0) // A later rule might choose the wrong line.
				return {Outcome::missing, 0, &entry};
			else if (const Outcome found = look_up(entry.table_mark); found != Outcome::missing)
				return {found, entry.table_mark, &entry};
		}
		return {};
	}

	std::vector<Entry> ipv4_, ipv6_;
	bool has_selective_rules_ = false, exceeds_limit_ = false;
};

} // namespace neuwerk::routing
