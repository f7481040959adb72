// Resolves names to addresses of the family that this member listens on.
#include "controller/modes/fabric/discovery.h"

#include "base/fd.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"

#include <boost/asio/ip/udp.hpp>

#include <algorithm>

namespace neuwerk::daemon {

std::optional<Address> source_towards(const Endpoint &remote)
{
	const boost::asio::ip::udp::endpoint to(boost::asio::ip::make_address(format_address(remote.address)),
						remote.port);
	const Fd probe(socket(to.protocol().family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
	boost::asio::ip::udp::endpoint from;
	auto bytes = static_cast<socklen_t>(from.capacity());
	if (connect(probe.get(), to.data(), static_cast<socklen_t>(to.size())) != 0 ||
	    getsockname(probe.get(), from.data(), &bytes) != 0)
		return std::nullopt;
	return address_of(from.data());
}

std::vector<FabricAddress> Discovery::peers() const
{
	std::vector<FabricAddress> all = config_.peers;
	for (const auto &[name, servers] : services_)
		for (const resolver::ServiceTarget &server : servers)
			if (all.size() < seed_limit_count)
				all.push_back({server.host, server.port, !config_.bind});
	return all;
}

Result<> Discovery::poll()
{
	Result<> outcome;
	const auto keep = [&outcome](auto found, auto &into) {
		if (found)
			into = std::move(*found);
		else if (outcome)
			outcome = std::unexpected(found.error());
	};
	if (source_.find)
		keep(source_.find(), found_);
	for (const std::string &name : config_.service_names) {
		keep(resolver_.servers_of(name), services_[name]);
		resolver::sort_by_priority(services_[name]);
	}
	std::vector<FabricAddress> named = peers();
	for (const auto &own : {config_.advertise, config_.websocket})
		if (own)
			named.push_back(*own);
	std::map<std::string, std::vector<Address>> hosts;
	for (const FabricAddress &each : named)
		if (const auto [host, is_new] = hosts.try_emplace(each.host, hosts_[each.host]); is_new)
			keep(resolver_.addresses_of(each.host), host->second);
	hosts_ = std::move(hosts);
	return outcome;
}

std::vector<Address> Discovery::addresses_of(const std::string &host) const
{
	const auto found = hosts_.find(host);
	std::vector<Address> addresses = found == hosts_.end() ? std::vector<Address>() : found->second;
	const bool is_ipv4 = !config_.bind || config_.bind->address.is_ipv4();
	if (std::ranges::count(addresses, is_ipv4, &Address::is_ipv4) != 0)
		std::erase_if(addresses,
			      [&](const Address &address) { return address.is_ipv4() != is_ipv4; });
	std::ranges::sort(addresses, {}, [&](const Address &address) {
		return std::tuple(address != own_address_, address.is_loopback(), address);
	});
	return addresses;
}

std::vector<fabric::StreamTarget> Discovery::seeds() const
{
	std::vector<fabric::StreamTarget> gates;
	for (const FabricAddress &peer : peers())
		for (const Address &address : addresses_of(peer.host))
			if (gates.size() < seed_limit_count)
				gates.push_back({{address, peer.port}, peer.is_websocket ? peer.host : ""});
	for (const Endpoint &seed : found_)
		if (gates.size() < seed_limit_count)
			gates.push_back({seed, ""});
	return gates;
}

Result<Endpoint> Discovery::own_endpoint(const FabricAddress &named) const
{
	const auto addresses = addresses_of(named.host);
	if (addresses.empty())
		return fail(ErrorKind::unavailable, text("its own name ", named.host, " is not in DNS"));
	return Endpoint{addresses.front(), named.port};
}

Result<Endpoint> Discovery::own_endpoint(const Endpoint &bind) const
{
	if (!bind.address.is_unspecified())
		return bind;
	std::vector<Address> own;
	for (const std::string &written : cluster::addresses_of_this_host())
		if (const auto address = parse_address(written);
		    address && address->is_ipv4() == bind.address.is_ipv4() && !address->is_link_local())
			own.push_back(*address);
	std::vector<std::optional<Address>> candidates;
	for (const fabric::StreamTarget &seed : seeds())
		if (const auto source = source_towards(seed.endpoint))
			candidates.push_back(source);
	if (candidates.empty() || std::ranges::count(candidates, own_address_) != 0)
		candidates.insert(candidates.begin(), own_address_);
	for (const auto &candidate : candidates)
		if (candidate && std::ranges::count(own, *candidate) != 0)
			return Endpoint{*candidate, bind.port};
	std::erase_if(own, [](const Address &address) { return address.is_loopback(); });
	if (own.size() != 1)
		return fail(ErrorKind::unavailable,
			    "no peer is known or routed that would tell which address of this host they "
			    "reach: name one in addresses.advertise");
	return Endpoint{own.front(), bind.port};
}

Result<Discovery::Place> Discovery::own_place()
{
	Place place;
	if (config_.websocket) {
		const auto endpoint = NW_TRY(own_endpoint(*config_.websocket));
		place = {endpoint, fabric::StreamTarget{endpoint, config_.websocket->host}};
	}
	const auto endpoint = NW_TRY(config_.advertise ? own_endpoint(*config_.advertise)
				     : config_.bind    ? own_endpoint(*config_.bind)
						       : place.endpoint);
	const auto is_far = [](const fabric::StreamTarget &seed) {
		return !seed.endpoint.address.is_loopback();
	};
	if (endpoint.address.is_loopback() && std::ranges::any_of(seeds(), is_far))
		return fail(ErrorKind::invalid_argument,
			    text("no other host reaches this one at ", format_endpoint(endpoint),
				 ": does /etc/hosts give its name that address?"));
	own_address_ = endpoint.address;
	place.endpoint = endpoint;
	return place;
}

} // namespace neuwerk::daemon
