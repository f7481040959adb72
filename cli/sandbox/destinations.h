// Converts between the values of --allow, findings and rules.
#pragma once

#include "client/client.h"

#include <set>

namespace neuwerk::cli {

struct Destination {
	std::string host;             // an entry of `hosts`, an address or a network
	std::string protocol = "tcp"; // or udp, or icmp for ping
	std::uint16_t port = 0;       // 0 with TCP: 80 and 443

	// Reads HOST, HOST:PORT, HOST:PORT/udp or HOST:ping.
	[[nodiscard]] static Result<Destination> parse(const std::string &written);
	[[nodiscard]] std::string spelling() const;
	[[nodiscard]] Json rule() const;
	auto operator<=>(const Destination &) const = default;
};
using Destinations = std::set<Destination>;

// The destinations of the connections that were denied or audited. A name that was only resolved is none.
[[nodiscard]] Destinations contacted_in(const Json &findings);
// One line for each denial, with the option that would allow it.
// It leaves out the queries that a resolver derives from another name and a search domain.
[[nodiscard]] std::string summary_of(const Json &findings, const Destinations &allowed,
				     const std::vector<std::string> &search_domains);

} // namespace neuwerk::cli
