// Defines the routing rules that Neuwerk adds in each IP family:
//
//   1000: iif PORT ipproto tcp lookup 20055    delivers connections to the proxy (proxy/steering/routing.h)
//   1000: iif lo fwmark MARK lookup TABLE      a table rule for each table that other rules use
//   1001: iif lo fwmark QUERY unreachable      ends a query that its table has not answered
//   1001: not iif lo lookup local              packets for this host still reach it
//   1002: not iif lo blackhole                 the kernel forwards nothing
//
// Netlink cannot query one routing table, and a socket cannot choose one. A mark does both through the table
// rules. They exist only while another rule routes forwarded packets differently from the host's own.
//
// While another rule has a priority up to 1002, a copy of all these rules precedes it. A fixed priority of 0
// would not do: later rules without a priority would then all get 0, which reverses those of wg-quick.
#pragma once

#include "base/netlink/rules.h"

#include <span>

namespace neuwerk::routing {

using netlink::Rule;

inline constexpr std::uint32_t first_own_priority = 1000, last_own_priority = 1002;
inline constexpr std::uint32_t proxy_table = 20055, public_source_table = 20056;

inline constexpr std::uint32_t first_table_mark = 0x4e570000, table_limit_count = 256;
inline constexpr std::uint32_t query_mark_bit = table_limit_count; // A socket's mark does not have it.

[[nodiscard]] bool is_own(const Rule &rule);

// Returns the mark that selects the table of `rule`, or 0 if `all` has no table rule for it.
[[nodiscard]] std::uint32_t table_mark_of(const Rule &rule, std::span<const Rule> all);

// Returns the first rule that would be evaluated before the own rules at their usual priorities, or null.
[[nodiscard]] const Rule *first_earlier_rule(std::span<const Rule> all);

// Apply all additions first, so that no packet meets an incomplete set of rules.
struct RuleChanges {
	std::vector<Rule> additions, removals;
};
// These leave the rules of the proxy and of a pair alone, but not their copies.
[[nodiscard]] RuleChanges changes_to_repair(std::span<const Rule> all);
[[nodiscard]] RuleChanges changes_to_uninstall(std::span<const Rule> all);

} // namespace neuwerk::routing
