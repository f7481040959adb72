// Finds the seeds that point to this host, and converts between the join port and the cluster port.
#include "cluster/enrolment/join_seeds.h"

#include "base/node_endpoint.h"
#include "base/address.h"

#include <ifaddrs.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <memory>

namespace neuwerk::cluster {

namespace {

// Empty for a family that is neither IPv4 nor IPv6.
std::string text_of(const sockaddr *socket)
{
	const auto address = address_of(socket);
	return address ? format_address(*address) : "";
}

std::string moved_by(const std::string &endpoint, int ports)
{
	auto parsed = parse_node_endpoint(endpoint);
	if (!parsed)
		return endpoint;
	parsed->port = static_cast<std::uint16_t>(parsed->port + ports);
	return format_node_endpoint(*parsed);
}

} // namespace

std::vector<std::string> look_up_host(const std::string &host)
{
	addrinfo wanted{};
	wanted.ai_socktype = SOCK_STREAM;
	addrinfo *found = nullptr;
	if (getaddrinfo(host.c_str(), nullptr, &wanted, &found) != 0)
		return {};
	const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
	std::vector<std::string> addresses;
	for (const addrinfo *each = found; each; each = each->ai_next)
		addresses.push_back(text_of(each->ai_addr));
	return addresses;
}

std::vector<std::string> addresses_of_this_host()
{
	ifaddrs *found = nullptr;
	if (getifaddrs(&found) != 0)
		return {};
	const std::unique_ptr<ifaddrs, decltype(&freeifaddrs)> owner(found, freeifaddrs);
	std::vector<std::string> addresses;
	for (const ifaddrs *each = found; each; each = each->ifa_next)
		if (std::string address = text_of(each->ifa_addr); !address.empty())
			addresses.push_back(std::move(address));
	return addresses;
}

std::vector<std::string> without_own(const std::vector<std::string> &seeds, std::uint16_t port,
				     const std::vector<std::string> &own_addresses, const HostLookup &look_up)
{
	std::vector<std::string> others;
	for (const std::string &seed : seeds) {
		const auto endpoint = parse_node_endpoint(seed);
		const bool is_own =
			endpoint && endpoint->port == port &&
			std::ranges::any_of(look_up(endpoint->host), [&](const std::string &address) {
				return std::ranges::find(own_addresses, address) != own_addresses.end();
			});
		if (!is_own)
			others.push_back(seed);
	}
	return others;
}

std::string cluster_listener_of(const std::string &seed)
{
	return moved_by(seed, -1);
}

std::string join_listener_of(const std::string &cluster_listener)
{
	return moved_by(cluster_listener, 1);
}

} // namespace neuwerk::cluster
