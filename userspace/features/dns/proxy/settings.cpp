// Selects the upstreams that may see a name.
#include "features/dns/proxy/settings.h"

#include "base/address.h"
#include "policy/hosts/hosts.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

bool is_local(const Address &address)
{
	const Network carrier_nat{ipv4(0x64400000), 10};
	return address.is_private() || address.is_loopback() || address.is_link_local() ||
	       carrier_nat.contains(address);
}

// RFC 6303 and RFC 7793.
bool is_private_reverse_name(std::string_view name)
{
	constexpr std::string_view ipv4_zone = ".in-addr.arpa";
	constexpr std::string_view ipv6_zones[] = {
		"c.f.ip6.arpa",
		"d.f.ip6.arpa",
		"8.e.f.ip6.arpa",
		"9.e.f.ip6.arpa",
		"a.e.f.ip6.arpa",
		"b.e.f.ip6.arpa",
		"0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.ip6.arpa"};
	if (!name.ends_with(ipv4_zone))
		return name.ends_with(".arpa") && std::ranges::any_of(ipv6_zones, [&](std::string_view zone) {
			       return hosts::is_within(name, zone);
		       });
	name.remove_suffix(ipv4_zone.size());
	std::uint32_t address = 0;
	for (const int shift : {24, 16}) {
		const std::size_t label = name.rfind('.') + 1;
		address |= static_cast<std::uint32_t>(parse_number(name.substr(label), 255).value_or(0))
			   << shift;
		name = name.substr(0, label == 0 ? 0 : label - 1);
	}
	return is_local(ipv4(address));
}

const Domain *longest_match(std::span<const Domain> domains, std::string_view name, bool needs_upstreams)
{
	const Domain *found = nullptr;
	std::size_t found_bytes = 0;
	for (const Domain &domain : domains)
		for (const std::string &each : domain.names)
			if (each.size() > found_bytes && hosts::is_within(name, each) &&
			    (domain.upstreams != 0 || !needs_upstreams)) {
				found = &domain;
				found_bytes = each.size();
			}
	return found;
}

} // namespace

const Domain *find_domain(std::span<const Domain> domains, std::string_view name)
{
	return longest_match(domains, name, false);
}

UpstreamSet Settings::upstreams_for(std::string_view name) const
{
	if (const Domain *domain = longest_match(domains, name, true))
		return domain->upstreams;
	UpstreamSet chosen = default_upstreams();
	if (is_private_reverse_name(name))
		for (std::size_t index = 0; index < upstreams.size(); index++)
			if (!is_local(upstreams[index].endpoint.address))
				chosen &= ~(UpstreamSet{1} << index);
	return chosen;
}

} // namespace neuwerk::names
