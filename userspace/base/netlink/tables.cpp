// Implements tables.h on the messages of rtnetlink(7).
#include "base/netlink/tables.h"

#include "base/files.h"
#include "base/text.h"

#include <net/if.h>

#include <cerrno>

namespace neuwerk::netlink {

namespace {

constexpr int dump_retry_limit_count = 10;

std::uint8_t family_of(const Address &address)
{
	return address.is_ipv4() ? AF_INET : AF_INET6;
}

// Repeats a dump whose table changed meanwhile, which is reported as EINTR.
template <typename Entry>
Result<std::vector<Entry>> list(const Request &request, const std::string &name, const auto &parse)
{
	for (int retries = 0;; retries++) {
		std::vector<Entry> entries;
		const auto error = NW_TRY(
			dump_matching(request, [&](const Message &message) { parse(message, entries); }));
		if (error == 0 || error == ENODEV)
			return entries;
		if (error != EINTR || retries == dump_retry_limit_count)
			return std::unexpected(system_error("netlink", name, error));
	}
}

Address gateway_of(const Attributes &attributes)
{
	const std::string_view via = attributes.payload(RTA_VIA);
	return address_of(via.size() > sizeof(rtvia) ? via.substr(sizeof(rtvia))
						     : attributes.payload(RTA_GATEWAY));
}

Request request_for(const NeighbourEntry &entry, std::uint16_t type, std::uint16_t flags = 0, ndmsg body = {})
{
	body.ndm_family = family_of(entry.address);
	body.ndm_ifindex = static_cast<int>(entry.ifindex);
	return Request(type, flags, body).put(NDA_DST, entry.address);
}

} // namespace

// An overlong name stays one byte too long, so that the kernel refuses it with ERANGE.
Request link_request(std::uint16_t type, const std::string &name)
{
	return Request(type, 0, ifinfomsg{}).put(IFLA_IFNAME, name.substr(0, IF_NAMESIZE));
}

Result<std::vector<InterfaceAddress>> list_addresses(std::uint32_t ifindex, std::uint8_t family)
{
	const auto parse = [&](const Message &message, std::vector<InterfaceAddress> &addresses) {
		const auto body = message.body<ifaddrmsg>();
		const Attributes attributes = message.attributes<ifaddrmsg>();
		// IFA_ADDRESS is the peer on a point-to-point link. On other links IPv6 has no IFA_LOCAL.
		const std::string_view own =
			attributes.find(IFA_LOCAL).value_or(attributes.payload(IFA_ADDRESS));
		if (own.empty() || body.ifa_family != family || body.ifa_index != ifindex)
			return;
		addresses.push_back({address_of(own),
				     body.ifa_prefixlen,
				     body.ifa_scope == RT_SCOPE_UNIVERSE,
				     {},
				     address_of(attributes.find(IFA_ADDRESS).value_or(own))});
		if (const auto times = attributes.get<ifa_cacheinfo>(IFA_CACHEINFO);
		    times && times->ifa_valid != UINT32_MAX)
			addresses.back().lifetime_s = times->ifa_valid;
	};
	const Request request(RTM_GETADDR, NLM_F_DUMP, ifaddrmsg{.ifa_family = family, .ifa_index = ifindex});
	return list<InterfaceAddress>(request, text("addresses of interface ", ifindex), parse);
}

Address masquerade_address(std::span<const InterfaceAddress> addresses, const Address &next_hop)
{
	Address first;
	for (const InterfaceAddress &each : addresses) {
		if (each.is_global && Network::around(each.peer, each.prefix_length).contains(next_hop))
			return each.address;
		if (each.is_global && first.is_unspecified())
			first = each.address;
	}
	return first;
}

std::uint32_t ifindex_of(const std::string &name)
{
	int ifindex = 0;
	(void)ask(link_request(RTM_GETLINK, name).put(IFLA_EXT_MASK, std::uint32_t{RTEXT_FILTER_SKIP_STATS}),
		  [&](const Message &link) { ifindex = link.body<ifinfomsg>().ifi_index; });
	return static_cast<std::uint32_t>(ifindex);
}

Request route_lookup(const Address &destination, unsigned flags)
{
	const rtmsg body{.rtm_family = family_of(destination),
			 .rtm_dst_len = destination.bit_count(),
			 .rtm_flags = flags};
	return Request(RTM_GETROUTE, 0, body).put(RTA_DST, destination);
}

std::uint32_t routed_ifindex(const Address &destination)
{
	std::uint32_t ifindex = 0;
	(void)ask(route_lookup(destination),
		  [&](const Message &route) { ifindex = next_hop_of(route).value_or(NextHop()).ifindex; });
	return ifindex;
}

Request route_dump(std::uint32_t ifindex, std::uint8_t family, std::uint8_t table)
{
	const rtmsg body{.rtm_family = family, .rtm_table = table};
	return Request(RTM_GETROUTE, NLM_F_DUMP, body).put(RTA_OIF, ifindex);
}

std::optional<NextHop> next_hop_of(const Message &route)
{
	if (route.type != RTM_NEWROUTE || route.body<rtmsg>().rtm_type != RTN_UNICAST)
		return std::nullopt;
	const Attributes attributes = route.attributes<rtmsg>();
	return NextHop{attributes.u32(RTA_OIF), gateway_of(attributes)};
}

std::vector<NextHop> multipath_of(const Message &route)
{
	std::vector<NextHop> hops;
	for (std::string_view rest = route.attributes<rtmsg>().payload(RTA_MULTIPATH);;) {
		const auto hop = read_as<rtnexthop>(rest);
		if (hop.rtnh_len < sizeof hop || hop.rtnh_len > rest.size())
			return hops;
		hops.push_back({static_cast<std::uint32_t>(hop.rtnh_ifindex),
				gateway_of({rest.substr(sizeof hop, hop.rtnh_len - sizeof hop)})});
		rest.remove_prefix(std::min<std::size_t>(rest.size(), NLMSG_ALIGN(hop.rtnh_len)));
	}
}

Neighbour neighbour_of(const Message &message)
{
	const auto body = message.body<ndmsg>();
	const Attributes attributes = message.attributes<ndmsg>();
	Neighbour neighbour{.ifindex = static_cast<std::uint32_t>(body.ndm_ifindex),
			    .address = address_of(attributes.payload(NDA_DST)),
			    .mac = attributes.get<Mac>(NDA_LLADDR),
			    .state = body.ndm_state,
			    .is_router = (body.ndm_flags & NTF_ROUTER) != 0,
			    .is_managed = (attributes.u32(NDA_FLAGS_EXT) & NTF_EXT_MANAGED) != 0};
	if (const auto ticks = attributes.get<nda_cacheinfo>(NDA_CACHEINFO))
		neighbour.confirmed_ago.emplace(ticks->ndm_confirmed * 1000L / sysconf(_SC_CLK_TCK));
	return neighbour;
}

std::optional<Neighbour> NeighbourEntry::read() const
{
	std::optional<Neighbour> found;
	socket.ask(request_for(*this, RTM_GETNEIGH),
		   [&](const Message &message) { found = neighbour_of(message); });
	return found;
}

void NeighbourEntry::set_state(std::uint16_t state) const
{
	socket.ask(request_for(*this, RTM_NEWNEIGH, NLM_F_REPLACE, {.ndm_state = state}));
}

void NeighbourEntry::manage(std::uint16_t flags) const
{
	socket.ask(
		request_for(*this, RTM_NEWNEIGH, flags).put(NDA_FLAGS_EXT, std::uint32_t{NTF_EXT_MANAGED}));
}

bool NeighbourEntry::create_and_solicit() const
{
	return socket.ask(request_for(*this, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_EXCL,
				      {.ndm_flags = NTF_USE})) == 0;
}

void NeighbourEntry::remove() const
{
	socket.ask(request_for(*this, RTM_DELNEIGH));
}

Result<std::vector<Neighbour>> list_neighbours()
{
	const auto parse = [](const Message &message, std::vector<Neighbour> &neighbours) {
		if (const int family = message.body<ndmsg>().ndm_family;
		    family == AF_INET || family == AF_INET6)
			neighbours.push_back(neighbour_of(message));
	};
	return list<Neighbour>({RTM_GETNEIGH, NLM_F_DUMP, ndmsg{}}, "neighbours", parse);
}

} // namespace neuwerk::netlink
