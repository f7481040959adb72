// Finds a sample client for each routing rule, and reports the rules that cannot work as Linux applies them.
#include "features/host_conflicts/routing_survey.h"

#include "base/address.h"
#include "base/text.h"
#include "controller/host/uplinks.h"
#include "dataplane/routing/own_rules.h"
#include "features/host_conflicts/kernel_delivery.h"

#include <netinet/in.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using routing::RuleSet;

constexpr std::size_t finding_limit_count = 8; // of each kind
constexpr std::size_t route_limit_count = 16384;

// Tailscale gives this mark only to its own sockets.
bool is_mark_of_tailscale(const netlink::Rule &rule)
{
	return rule.mark == 0x80000 && rule.mark_mask == 0xff0000;
}

bool needs_mark_or_tos(const netlink::Rule &rule)
{
	return rule.selects_header_bits ||
	       ((rule.mark & rule.mark_mask) != 0 && !rule.is_inverted && !is_mark_of_tailscale(rule));
}

Address member_of(const Network &network)
{
	Address::Bytes bytes = network.address.bytes();
	bytes.back() |= network.length + 1 < network.address.bit_count() ? 2 : 0;
	return Address(bytes);
}

// The default route and its halves do not count.
bool is_public(const Network &network)
{
	constexpr Network shared_space{ipv4(0x64400000), 10}; // RFC 6598, which Tailscale uses
	const Address &address = network.address;
	return network.length > 1 && !address.is_private() && !address.is_link_local() &&
	       !shared_space.contains(address);
}

// Returns public networks that have a route through an interface that is no data port, except connected ones.
std::vector<Network> networks_beyond_data_ports(const Facts &facts, IpFamily family)
{
	const std::uint8_t wanted = family == IpFamily::ipv4 ? AF_INET : AF_INET6;
	std::vector<Network> found;
	std::size_t read_count = 0;
	bool is_done = false;
	const auto parse = [&](const netlink::Message &message) {
		const auto route = message.body<rtmsg>();
		const auto hop = netlink::next_hop_of(message);
		const Network network{netlink::address_of(message.attributes<rtmsg>().payload(RTA_DST)),
				      route.rtm_dst_len};
		if (route.rtm_family == wanted && route.rtm_protocol != RTPROT_KERNEL && hop &&
		    hop->ifindex != 0 && !port_of(facts, hop->ifindex) && is_public(network))
			found.push_back(network);
		is_done = ++read_count == route_limit_count || found.size() == finding_limit_count;
	};
	(void)netlink::dump_matching({RTM_GETROUTE, NLM_F_DUMP, rtmsg{.rtm_family = wanted}}, parse, is_done);
	return found;
}

struct Survey {
	const DataplaneConfig &config;
	const Facts &facts;
	IpFamily family;
	const KernelDelivery &delivery;
	RoutingFindings &findings;
	std::vector<routing::Packet> clients = sample_clients(config, facts, family);

	[[nodiscard]] nw_side side_of(const std::optional<Route> &route) const
	{
		const DataPortState *port = route ? port_of(facts, route->index) : nullptr;
		return port ? config.ports[static_cast<std::size_t>(port - facts.data())].side
			    : NW_SIDE_UNUSED;
	}

	// Returns packets of clients that have what the rule selects, as far as a client can.
	[[nodiscard]] std::vector<routing::Packet> packets_for(const netlink::Rule &rule) const
	{
		std::vector<routing::Packet> packets = clients;
		const Address member = member_of(rule.source);
		if (const auto back = rule.source.length == 0
					      ? std::nullopt
					      : kernel_routes().to(member).value_or(std::nullopt);
		    side_of(back) & NW_SIDE_INSIDE)
			packets.push_back({member, public_address(family), back->index, IPPROTO_TCP, 1, 1});
		for (routing::Packet &packet : packets) {
			if (rule.is_inverted)
				break;
			packet.destination = rule.destination.length == 0 ? packet.destination
									  : member_of(rule.destination);
			packet.protocol = rule.protocol == 0 ? packet.protocol : rule.protocol;
			packet.source_port =
				rule.source_ports.first == 0 ? packet.source_port : rule.source_ports.first;
			packet.destination_port = rule.destination_ports.first == 0
							  ? packet.destination_port
							  : rule.destination_ports.first;
		}
		return packets;
	}

	void check_rule(RuleSet::Entry entry) const
	{
		const std::string name = text("the routing rule `", netlink::format_rule(entry.rule), '`');
		const bool is_unfollowed = needs_mark_or_tos(entry.rule);
		if (!is_unfollowed && !routing::is_selective(entry.rule))
			return check_destination(entry.rule.destination);
		if (is_unfollowed) {
			entry.rule.mark_mask = 0;
			entry.rule.selects_header_bits = false;
		}
		const std::vector<routing::Packet> packets = packets_for(entry.rule);
		const auto packet =
			std::ranges::find_if(packets, std::bind_front(&RuleSet::matches, std::cref(entry)));
		if (packet ==
		    packets.end()) { // A rule for this host alone also separates it from its clients.
			if (!packets.empty())
				check_client(packets.front());
			return;
		}
		if (is_unfollowed)
			findings.warnings.push_back(
				name + " does not apply to clients, because Neuwerk sees no firewall marks "
				       "and no TOS bits: select them by `from`, `iif`, `ipproto` or `dport`");
		else if (entry.rule.action == FR_ACT_TO_TBL && entry.table_mark == 0)
			findings.warnings.push_back(
				text(name, " drops its clients' packets: Neuwerk follows at most ",
				     routing::table_limit_count, " routing tables"));
		else
			check_client(*packet);
	}

	// Private networks behind other interfaces are usual, and `policy apply` warns of rules for them.
	void check_destination(const Network &network) const
	{
		if (!is_public(network))
			return;
		for (routing::Packet packet : clients) {
			packet.destination = member_of(network);
			if (const auto found = kernel_routes().forward(packet);
			    found && found->route && side_of(found->route) == NW_SIDE_UNUSED)
				return findings.warnings.push_back(
					text("clients cannot reach ", format_network(network),
					     ", because its route uses ", found->route->interface,
					     ": change the route, or add that interface to dataplane.ports"));
		}
	}

	// Otherwise the check `next_hop` reports the default route, or the appliance serves only some
	// networks.
	[[nodiscard]] bool has_client_with_uplink() const
	{
		return std::ranges::any_of(clients, [&](const routing::Packet &client) {
			const auto found = kernel_routes().forward(client);
			return found && side_of(found->route) & NW_SIDE_OUTSIDE;
		});
	}

	void check_client(const routing::Packet &client) const
	{
		const auto found = kernel_routes().forward(client);
		const auto of_host = kernel_routes().to(client.destination);
		if (!found || !of_host)
			return;
		const nw_side side = side_of(found->route);
		const std::string cause = found->rule.empty() ? "the host's routing"
							      : text("the routing rule `", found->rule, '`');
		if (side & NW_SIDE_OUTSIDE)
			delivery.check_uplink(*port_of(facts, found->route->index), client.destination,
					      findings);
		else if (found->route &&
			 (side == NW_SIDE_UNUSED ? !found->rule.empty() || has_client_with_uplink()
						 : side != side_of(*of_host)))
			findings.warnings.push_back(
				text(cause, " sends clients to ", found->route->interface,
				     ", which is no outside port, so their packets are "
				     "dropped: change that, or list the interface in dataplane.ports"));
	}
};

void check_addresses(const DataplaneConfig &config, const Facts &facts, RoutingFindings &findings)
{
	const auto settings = settings_of(config, facts);
	for (const DataPortState &port : facts)
		for (const Address &address : further_addresses(config, facts, port))
			if (settings && std::ranges::count(settings->external, address) == 0)
				findings.warnings.push_back(
					text("`snat: auto` does not use ", format_address(address), " on ",
					     port.interface, ": the limit is ", int{NW_EXTERNAL_LIMIT},
					     " external addresses"));
}

void shorten(std::vector<std::string> &lines)
{
	std::vector<std::string> distinct;
	for (std::string &line : lines)
		if (distinct.size() < finding_limit_count && std::ranges::count(distinct, line) == 0)
			distinct.push_back(std::move(line));
	lines = std::move(distinct);
}

} // namespace

Result<RoutingFindings> survey_routing(const DataplaneConfig &config, const Facts &facts)
{
	RoutingFindings findings;
	const auto rule_set = NW_TRY(RuleSet::read());
	if (rule_set.exceeds_limit())
		findings.warnings.push_back(
			text("no routing rule selects clients, because there are more than ",
			     routing::rule_limit_count, " rules: merge them"));
	for (const IpFamily family : {IpFamily::ipv4, IpFamily::ipv6}) {
		if (family == IpFamily::ipv6 && !config.ipv6)
			continue;
		const auto rules = NW_TRY(netlink::list_rules(family == IpFamily::ipv4 ? AF_INET : AF_INET6,
							      routing::rule_limit_count));
		const KernelDelivery delivery{config, facts, rules};
		for (std::size_t i = 0; i < facts.size(); i++)
			if (config.ports[i].side != NW_SIDE_OUTSIDE)
				delivery.check_inside(facts[i], family, findings);
		const Survey survey{config, facts, family, delivery, findings};
		for (const routing::Packet &client : survey.clients)
			survey.check_client(client);
		for (const Network &network : networks_beyond_data_ports(facts, family))
			survey.check_destination(network);
		for (const RuleSet::Entry &entry : rule_set.entries(family == IpFamily::ipv4))
			survey.check_rule(entry);
	}
	check_addresses(config, facts, findings);
	for (std::vector<std::string> *lines : {&findings.faults, &findings.warnings})
		shorten(*lines);
	return findings;
}

} // namespace neuwerk::daemon
