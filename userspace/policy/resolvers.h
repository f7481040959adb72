// Defines how DNS packets are handled before any group of the policy is evaluated.
#pragma once

#include "base/ip.h"

#include <vector>

namespace neuwerk::policy {

struct Resolvers {
	std::vector<Address> own = {}, forwarded = {}; // port 53 is proxied, or forwarded
	bool closes_dns = false, closes_dot = false;
	std::vector<Network> closed_doh = {};
	bool checks_server_names = false;
	bool redirects_dns = false;               // Port 53 of every address goes to the proxy.
	std::vector<Address> not_redirected = {}; // sources whose queries would loop: the upstreams
	// Wildcards and feeds may open private addresses for the names in these. The root is the empty name.
	std::vector<std::string> private_domains = {};

	bool operator==(const Resolvers &) const = default;
};

} // namespace neuwerk::policy
