// What an operator may say about the proxy; every default stands here, once.
#pragma once

#include "base/ip.h"

#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::names {

inline constexpr std::size_t upstream_limit_count = 16;

struct Upstream {
	Endpoint endpoint;
	std::string tls_name = {}; // that its certificate has; empty: no TLS
};

enum class DenyAnswer { nxdomain, refused, nodata };
inline constexpr const char *deny_answer_names[] = {"nxdomain", "refused", "nodata"};

struct Settings {
	std::vector<Upstream> upstreams; // in the order of preference
	std::uint32_t upstream_timeout_ms = 2000;
	std::string upstream_ca; // a PEM file; empty: the system's
	bool randomizes_case = true;
	DenyAnswer deny_answer = DenyAnswer::nxdomain;
	std::uint32_t client_queries_per_second = 500; // twice as many at once; 0: any number
	std::uint32_t cache_mib = 32;                  // 0: no cache
	std::uint32_t serve_stale_s = 30;
	bool strips_ech = false;
	std::vector<std::string> closed_names; // denied to everybody, with all names below them
};

} // namespace neuwerk::names
