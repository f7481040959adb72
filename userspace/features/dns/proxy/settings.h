// Defines the proxy's settings and their defaults.
#pragma once

#include "base/ip.h"

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace neuwerk::names {

inline constexpr std::size_t upstream_limit_count = 16; // in one list
inline constexpr std::size_t all_upstreams_limit_count = 64;
using UpstreamSet = std::uint64_t; // one bit for each index into Settings::upstreams

struct Upstream {
	Endpoint endpoint;
	std::string tls_name = {}; // expected in its certificate; empty: no TLS
};

struct Domain { // with its subdomains
	std::vector<std::string> names;
	UpstreamSet upstreams = 0; // none: the default ones
	bool allows_private_answers = false;
};
// The entry with the longest name that contains `name`; null if there is none.
[[nodiscard]] const Domain *find_domain(std::span<const Domain> domains, std::string_view name);

enum class DenyAnswer { nxdomain, refused, nodata };
inline constexpr const char *deny_answer_names[] = {"nxdomain", "refused", "nodata"};

struct Settings {
	std::vector<Upstream> upstreams; // in the order of preference
	std::uint32_t upstream_timeout_ms = 2000;
	std::string upstream_ca; // a PEM file; empty: the system's
	bool randomizes_case = true;
	DenyAnswer deny_answer = DenyAnswer::nxdomain;
	std::uint32_t client_queries_per_second = 500; // the burst is twice this; 0: no limit
	std::uint32_t cache_mib = 32;                  // 0: no cache
	std::uint32_t serve_stale_s = 30;
	bool strips_ech = false;
	std::vector<std::string> closed_names; // denied to all clients, including subdomains
	std::vector<Domain> domains = {};
	std::uint32_t grant_wait_ms = 1000; // for the other gateways of the zone; 0: answers do not wait

	[[nodiscard]] UpstreamSet default_upstreams() const
	{
		UpstreamSet all = upstreams.empty()
					  ? 0
					  : ~UpstreamSet{0} >> (all_upstreams_limit_count - upstreams.size());
		for (const Domain &domain : domains)
			all &= ~domain.upstreams;
		return all;
	}
	// None for the reverse lookup of a private address if all default upstreams are public.
	[[nodiscard]] UpstreamSet upstreams_for(std::string_view name) const;
};

} // namespace neuwerk::names
