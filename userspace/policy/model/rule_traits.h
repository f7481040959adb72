// Provides the rule predicates that several policy reviews share.
#pragma once

#include "policy/model/policy.h"

#include <algorithm>

namespace neuwerk::model {

[[nodiscard]] inline bool intercepts(const Rule &rule)
{
	return rule.match.tls && rule.match.tls->mode == TlsMode::intercept;
}

// `tls: {}` matches every TCP connection.
[[nodiscard]] inline bool matches_any_protocol(const Tls &tls)
{
	return tls.mode == TlsMode::metadata && !tls.sni && !needs_certificate(tls);
}

// A rule without destination ports covers every port.
[[nodiscard]] inline bool covers_port(const Match &match, std::uint16_t port)
{
	return match.destination_ports.empty() ||
	       std::ranges::any_of(match.destination_ports, [port](const PortRange &range) {
		       return range.first <= port && port <= range.last;
	       });
}

} // namespace neuwerk::model
