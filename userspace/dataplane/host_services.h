// Defines the services of this host that data ports admit, and writes them to the maps.
#pragma once

#include "abi/host_rules.h"
#include "policy/model/abi_address.h"

#include <algorithm>
#include <atomic>
#include <bit>
#include <cstdint>
#include <cstring>
#include <span>
#include <vector>

namespace neuwerk::dataplane {

// One entry of dataplane.host_services.
struct HostService {
	static constexpr std::uint8_t udp = 17, vrrp = 112;
	static constexpr std::uint16_t dhcp_port = 67, dhcpv6_port = 547;

	std::uint8_t protocol = 0;   // TCP, UDP, ICMP or VRRP
	std::uint16_t port = 0;      // 0 for ICMP and VRRP
	bool is_remote = false;      // `port` is the port of a server that replies to this host
	bool is_dhcp = false;        // also admits the broadcasts or multicasts of the port's IP version
	nw_side side = NW_SIDE_BOTH; // of the ingress port; NW_SIDE_BOTH: every port
	std::vector<Network> sources = {}; // empty: every source

	[[nodiscard]] bool is_restricted() const
	{
		return side != NW_SIDE_BOTH || !sources.empty();
	}
	bool operator==(const HostService &) const = default;
};

[[nodiscard]] inline nw_host_rule with_source(nw_host_rule rule, const Network &network)
{
	Address::Bytes mask{};
	const int bit_count = 128 - network.address.bit_count() + network.length;
	for (int bit = 0; bit < bit_count; bit++)
		mask[static_cast<std::size_t>(bit / 8)] |= static_cast<std::uint8_t>(0x80 >> bit % 8);
	rule.source = model::to_abi(network.address);
	rule.source_mask = model::to_abi(Address(mask));
	rule.admits &= ~static_cast<__u32>(network.address.is_ipv4() ? NW_HOST_IPV6 : NW_HOST_IPV4);
	return rule;
}

inline void add_host_rules(const HostService &service, nw_host_bank &bank)
{
	nw_host_rule rule{};
	rule.port_be = std::byteswap(service.port);
	rule.protocol = service.protocol;
	for (const nw_side side : {NW_SIDE_INSIDE, NW_SIDE_OUTSIDE, NW_SIDE_BOTH})
		if (service.side == NW_SIDE_BOTH || service.side == side)
			rule.admits |= NW_HOST_SIDE << side;
	if (service.protocol == HostService::vrrp) { // the sources do not apply to the switch
		bank.rule[bank.rule_count] = rule;
		bank.rule[bank.rule_count++].admits |= NW_HOST_IGMP_QUERY | NW_HOST_IPV4;
	}
	rule.admits |= service.is_remote ? NW_HOST_REPLY : NW_HOST_UNICAST;
	if (service.is_dhcp || service.protocol == HostService::vrrp)
		rule.admits |= NW_HOST_GROUP;
	if (service.is_dhcp)
		rule.admits |= service.port == HostService::dhcp_port ? NW_HOST_IPV4 : NW_HOST_IPV6;
	else
		rule.admits |= NW_HOST_IPV4 | NW_HOST_IPV6;
	if (service.sources.empty())
		bank.rule[bank.rule_count++] = rule;
	for (const Network &network : service.sources)
		bank.rule[bank.rule_count++] = with_source(rule, network);
}

[[nodiscard]] inline bool host_services_fit(std::span<const HostService> services)
{
	return services.size() <= NW_HOST_SERVICE_LIMIT &&
	       std::ranges::all_of(services, [](const HostService &service) {
		       return service.sources.size() <= NW_HOST_SOURCE_LIMIT;
	       });
}

// The services must fit. They change at most once per run of neuwerkd, so no packet still reads the bank that
// this function overwrites.
inline void set_host_services(std::span<const HostService> services, nw_config &config, nw_host_rules &rules)
{
	nw_host_bank bank{};
	std::vector<nw_host_service> plain;
	for (const HostService &service : services)
		if (service.is_restricted() || service.is_dhcp || service.protocol == HostService::vrrp)
			add_host_rules(service, bank);
		else
			plain.push_back({std::byteswap(service.port), service.protocol, service.is_remote});
	const __u32 active = rules.active_bank & 1;
	if (std::memcmp(&rules.bank[active], &bank, sizeof(bank)) != 0) {
		rules.bank[active ^ 1] = bank;
		std::atomic_ref(rules.active_bank).store(active ^ 1, std::memory_order_release);
	}
	plain.resize(NW_HOST_SERVICE_LIMIT);
	std::ranges::copy(plain, config.host_service);
}

} // namespace neuwerk::dataplane
