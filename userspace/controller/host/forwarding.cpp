// Adds and removes the routing rules over netlink.
#include "controller/host/forwarding.h"

#include "base/netlink/tables.h"

#include <linux/fib_rules.h>

#include <array>
#include <cerrno>
#include <cstdint>

namespace neuwerk::daemon {

namespace {

struct Rule {
	std::uint32_t priority;
	std::uint8_t action;
	std::uint8_t table;
};
constexpr std::array<std::uint8_t, 2> families = {AF_INET, AF_INET6};
constexpr std::array<Rule, 2> rules = {{{1001, FR_ACT_TO_TBL, RT_TABLE_LOCAL}, {1002, FR_ACT_BLACKHOLE, 0}}};

// Returns whether any rule changed. The kernel reports `unchanged_error` if there is nothing to do.
Result<bool> change_rules(std::uint16_t type, std::uint16_t flags, int unchanged_error)
{
	bool is_changed = false;
	for (const std::uint8_t family : families)
		for (const Rule &rule : rules) {
			const fib_rule_hdr body{.family = family,
						.table = rule.table,
						.action = rule.action,
						.flags = FIB_RULE_INVERT};
			netlink::Request request(type, flags, body);
			request.put(FRA_PRIORITY, rule.priority).put(FRA_IIFNAME, "lo");
			// systemd-networkd removes foreign rules unless they are marked as the kernel's.
			request.put(FRA_PROTOCOL, std::uint8_t{RTPROT_KERNEL});
			auto changed = netlink::change(request, {unchanged_error, EOPNOTSUPP, EAFNOSUPPORT},
						       "netlink", "routing rule against forwarding");
			if (!changed)
				return changed;
			is_changed |= *changed;
		}
	return is_changed;
}

} // namespace

Result<> close_forwarding()
{
	return change_rules(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, EEXIST).map([](bool) {});
}

Result<bool> open_forwarding()
{
	return change_rules(RTM_DELRULE, 0, ENOENT);
}

} // namespace neuwerk::daemon
