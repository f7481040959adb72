// Compares the kernel's routing rules with the wanted ones over netlink.
#include "proxy/steering/routing.h"

#include "base/netlink/tables.h"
#include "dataplane/routing/own_rules.h"

#include <linux/fib_rules.h>
#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <span>

namespace neuwerk::steering {

namespace {

using routing::first_own_priority, routing::proxy_table;

constexpr std::uint32_t loopback_index = 1;

struct RoutingRule {
	std::string interface;
	std::uint8_t protocol;

	bool operator==(const RoutingRule &) const = default;
};

// systemd-networkd removes foreign rules and routes unless they are marked as the kernel's.
Result<bool> change_rule(std::uint8_t family, const RoutingRule &rule, bool is_wanted)
{
	netlink::Request request(is_wanted ? RTM_NEWRULE : RTM_DELRULE,
				 is_wanted ? NLM_F_CREATE | NLM_F_EXCL : 0,
				 fib_rule_hdr{.family = family, .action = FR_ACT_TO_TBL});
	request.put(FRA_PRIORITY, first_own_priority)
		.put(FRA_TABLE, proxy_table)
		.put(FRA_IIFNAME, rule.interface);
	request.put(FRA_IP_PROTO, rule.protocol).put(FRA_PROTOCOL, std::uint8_t{RTPROT_KERNEL});
	return netlink::change(request, {EEXIST, ENOENT, EAFNOSUPPORT, EOPNOTSUPP}, "netlink",
			       "routing rule of the proxy");
}

Result<bool> change_route(std::uint8_t family, bool is_wanted)
{
	netlink::Request request(is_wanted ? RTM_NEWROUTE : RTM_DELROUTE,
				 is_wanted ? NLM_F_CREATE | NLM_F_EXCL : 0,
				 rtmsg{.rtm_family = family,
				       .rtm_protocol = RTPROT_KERNEL,
				       .rtm_scope = RT_SCOPE_HOST,
				       .rtm_type = RTN_LOCAL});
	request.put(RTA_TABLE, proxy_table).put(RTA_OIF, loopback_index);
	// The last three mean that IPv6 is disabled, so no such packet arrives.
	if (family == AF_INET6)
		return netlink::change(request, {EEXIST, ESRCH, ENOENT, EACCES, EOPNOTSUPP, EAFNOSUPPORT},
				       "netlink", "local IPv6 route of the proxy");
	return netlink::change(request, {EEXIST, ESRCH, ENOENT}, "netlink", "local route of the proxy");
}

Result<std::vector<RoutingRule>> list_rules(std::uint8_t family)
{
	std::vector<RoutingRule> found;
	const auto parse = [&](const netlink::Message &message) {
		const netlink::Attributes rule = message.attributes<fib_rule_hdr>();
		if (message.body<fib_rule_hdr>().family == family && rule.u32(FRA_TABLE) == proxy_table &&
		    rule.u32(FRA_PRIORITY) == first_own_priority)
			found.push_back({std::string(rule.text(FRA_IIFNAME)),
					 rule.get<std::uint8_t>(FRA_IP_PROTO).value_or(0)});
	};
	return netlink::ask({RTM_GETRULE, NLM_F_DUMP, fib_rule_hdr{.family = family}}, parse)
		.transform([&](int) { return found; });
}

Result<> route_family(std::uint8_t family, std::span<const std::string> interfaces)
{
	auto present = NW_TRY(list_rules(family));
	const std::uint8_t icmp =
		family == AF_INET ? std::uint8_t{IPPROTO_ICMP} : std::uint8_t{IPPROTO_ICMPV6};
	std::vector<RoutingRule> wanted;
	for (const std::string &interface : interfaces)
		wanted.insert(wanted.end(), {{interface, IPPROTO_TCP}, {interface, icmp}});
	Result<bool> changed = false;
	// The TCP rule of an interface is added first and removed last. Otherwise, the routing check would
	// report an interface that has only its ICMP rule.
	std::ranges::stable_partition(present,
				      [&](const RoutingRule &rule) { return rule.protocol == icmp; });
	for (const RoutingRule &rule : present)
		if (changed && std::ranges::count(wanted, rule) == 0)
			changed = change_rule(family, rule, false);
	if (changed && !(wanted.empty() && present.empty()))
		changed = change_route(family, !wanted.empty());
	for (const RoutingRule &rule : wanted)
		if (changed && std::ranges::count(present, rule) == 0)
			changed = change_rule(family, rule, true);
	return changed.transform([](bool) {});
}

} // namespace

Result<> route_locally(const SteeredPorts &ports)
{
	NW_TRY(route_family(AF_INET, ports.ipv4));
	return route_family(AF_INET6, ports.ipv6);
}

} // namespace neuwerk::steering
