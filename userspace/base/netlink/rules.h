// Lists, adds and removes the kernel's routing rules (ip-rule(8)).
#pragma once

#include "base/netlink/netlink.h"

#include <linux/fib_rules.h>

#include <vector>

namespace neuwerk::netlink {

inline constexpr std::uint32_t loopback_ifindex = 1;

struct PortSelector {
	std::uint16_t first = 0, last = 0; // 0: any port
	std::uint16_t mask = UINT16_MAX;   // of a single port

	[[nodiscard]] bool matches(std::uint16_t port) const;
	bool operator==(const PortSelector &) const = default;
};

// A zero or empty selector matches every packet.
struct Rule {
	std::uint32_t priority = 0;
	std::uint8_t action = FR_ACT_TO_TBL;
	std::uint32_t table = 0;
	std::uint32_t goto_priority = 0; // 0 with FR_ACT_GOTO: no rule has the target's priority
	std::uint32_t suppressed_length = UINT32_MAX, suppressed_group = UINT32_MAX; // UINT32_MAX: none
	bool is_inverted = false;
	Network source = {}, destination = {};
	std::string input = {}, output = {};
	std::uint32_t mark = 0, mark_mask = 0;
	std::uint8_t protocol = 0;
	PortSelector source_ports = {}, destination_ports = {};
	std::uint32_t first_user = 0, last_user = UINT32_MAX;
	bool selects_vrf = false;
	bool selects_tunnel = false;
	bool selects_header_bits = false; // TOS, DSCP or flow label
	std::uint8_t origin = 0;          // RTPROT_…

	bool operator==(const Rule &) const = default;
};

// Returns the rules of one family in the order of evaluation, up to `limit_count`.
[[nodiscard]] Result<std::vector<Rule>> list_rules(std::uint8_t family, std::size_t limit_count);

// A new rule follows all others of its priority, also an equal one. Of the selectors, these functions send
// only the input interface, the mark, the protocol and the VRF. They return false if the kernel lacks the
// family or policy routing, or if there is no rule to remove.
[[nodiscard]] Result<bool> add_rule(std::uint8_t family, const Rule &rule);
[[nodiscard]] Result<bool> remove_rule(std::uint8_t family, const Rule &rule); // the first that matches

// Returns the rule in the words of `ip rule`, such as "200: from 10.0.0.0/24 lookup 201".
[[nodiscard]] std::string format_rule(const Rule &rule);

} // namespace neuwerk::netlink
