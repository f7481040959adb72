// Matches packets against rules, and queries single routing tables.
#include "dataplane/routing/rule_set.h"

#include "dataplane/routing/own_rules.h"

#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <map>

namespace neuwerk::routing {

// The kernel answers ENETUNREACH without a route, and other errors for the route types that drop.
Lookup look_up(netlink::Socket &socket, const Address &destination, std::uint32_t mark)
{
	netlink::Request request = netlink::route_lookup(destination);
	request.put(RTA_UID, std::uint32_t{0});
	if (mark != 0)
		request.put(RTA_MARK, mark | query_mark_bit);
	Lookup found;
	const int error = socket.ask(request, [&](const netlink::Message &route) {
		const auto hop = netlink::next_hop_of(route);
		found = hop && hop->ifindex != 0 ? Lookup{Outcome::routed, *hop} : Lookup{Outcome::refused};
	});
	return error == EINVAL || error == EACCES || error == EHOSTUNREACH ? Lookup{Outcome::refused} : found;
}

bool is_ignored(const Rule &rule)
{
	return is_own(rule) || rule.table == RT_TABLE_LOCAL || rule.selects_vrf;
}

bool is_selective(const Rule &rule)
{
	return !is_ignored(rule) && (rule.source.length != 0 || !rule.input.empty() || rule.protocol != 0 ||
				     rule.source_ports.first != 0 || rule.destination_ports.first != 0);
}

RuleSet::RuleSet(std::span<const Rule> ipv4, std::span<const Rule> ipv6,
		 const std::function<std::uint32_t(const std::string &)> &ifindex_of)
{
	std::map<std::string, std::uint32_t> ifindexes{{"", 0}};
	for (const auto &[all, entries] : {std::pair{ipv4, &ipv4_}, {ipv6, &ipv6_}}) {
		if (all.size() > rule_limit_count) {
			exceeds_limit_ = true;
			continue;
		}
		std::vector<Rule> own;
		std::ranges::copy_if(all, std::back_inserter(own), is_own);
		for (const Rule &rule : all) {
			if (is_ignored(rule))
				continue;
			if (!ifindexes.contains(rule.input))
				ifindexes[rule.input] = ifindex_of(rule.input);
			entries->push_back({rule, ifindexes[rule.input], table_mark_of(rule, own)});
			has_selective_rules_ |= is_selective(rule);
		}
	}
}

Result<RuleSet> RuleSet::read()
{
	const auto ipv4 = netlink::list_rules(AF_INET, rule_limit_count + 1),
		   ipv6 = netlink::list_rules(AF_INET6, rule_limit_count + 1);
	if (!ipv4 || !ipv6)
		return std::unexpected(ipv4 ? ipv6.error() : ipv4.error());
	return RuleSet(*ipv4, *ipv6, netlink::ifindex_of);
}

bool RuleSet::matches(const Entry &entry, const Packet &packet)
{
	const Rule &rule = entry.rule;
	const bool is_selected =
		(rule.source.length == 0 || rule.source.contains(packet.source)) &&
		(rule.destination.length == 0 || rule.destination.contains(packet.destination)) &&
		(rule.input.empty() || (entry.input_ifindex == packet.ifindex && packet.ifindex != 0)) &&
		(rule.protocol == 0 || rule.protocol == packet.protocol) &&
		rule.source_ports.matches(packet.source_port) &&
		rule.destination_ports.matches(packet.destination_port) &&
		(rule.mark & rule.mark_mask) == 0 && rule.first_user == 0 && rule.output.empty() &&
		!rule.selects_tunnel && !rule.selects_header_bits;
	return is_selected != rule.is_inverted;
}

// `host` is what the kernel assumes for a lookup that names only the destination.
bool RuleSet::is_like_host(const Packet &packet) const
{
	const bool is_ipv4 = packet.destination.is_ipv4();
	const Packet host{.destination = packet.destination,
			  .ifindex = netlink::loopback_ifindex,
			  .protocol = static_cast<std::uint8_t>(is_ipv4 ? IPPROTO_UDP : 0)};
	return !has_selective_rules_ || std::ranges::all_of(entries(is_ipv4), [&](const Entry &entry) {
		return matches(entry, packet) == matches(entry, host);
	});
}

} // namespace neuwerk::routing
