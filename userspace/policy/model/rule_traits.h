// Provides the rule predicates that several policy reviews share.
#pragma once

#include "policy/model/policy.h"

#include <algorithm>

namespace neuwerk::model {

// It is false for a rule or an inbound rule with `enabled: false`. Expiry does not count.
[[nodiscard]] bool is_enabled(const auto &rule)
{
	return rule.expires_s != disabled_s;
}

// An audited deny in an enforcing group decides nothing. Any other audited deny allows what it matches.
[[nodiscard]] inline bool only_reports(const SourceGroup &group, const Rule &rule)
{
	return rule.action == Action::deny && rule.mode == Mode::audit && group.mode == Mode::enforce &&
	       !rule.allows.in_audit;
}

[[nodiscard]] inline bool intercepts(const Rule &rule)
{
	return rule.match.tls && rule.match.tls->mode == TlsMode::intercept;
}

// Whether some request to the rule's hosts is not allowed by it.
[[nodiscard]] inline bool restricts_requests(const Tls &tls, Action action)
{
	if (tls.mode != TlsMode::intercept || action == Action::deny || !tls.http)
		return tls.mode == TlsMode::intercept && action == Action::deny;
	const auto &[request, response] = *tls.http;
	return (response && response->headers) || (request && (!request->methods.empty() || request->path ||
							       request->query || request->headers));
}

// The compiler adds guards to such a rule. They deny its hosts where the proxy would not see the requests:
// over QUIC, and at an address without a DNS grant.
[[nodiscard]] inline bool has_guards(const Rule &rule)
{
	return rule.match.tls && !rule.match.hosts.empty() &&
	       restricts_requests(*rule.match.tls, rule.action);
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
