// Lists why the service plane ends a connection or refuses a request.
//
// The name of a reason appears in events, findings, metrics and the body of a 403.
#pragma once

#include <cstddef>
#include <string_view>

// clang-format off
#define NW_INSPECTION_REASONS(X)                                                                                     \
	X(none,                 "the policy allows it")                                                              \
	X(policy,               "a rule or a default denies it")                                                     \
	X(no_policy,            "no policy is loaded")                                                               \
	X(no_proxy,             "neuwerk-proxy is not running, or it did not answer in time")                        \
	X(no_ca,                "a rule intercepts, and no valid interception CA is configured")                     \
	X(not_inspected,        "the connection began before the rule, so its handshake is unknown")                 \
	X(unreadable_handshake, "the TLS handshake is malformed, contradictory or too large")                        \
	X(certificate_hidden,   "TLS 1.3 or a resumed session hides the certificate; see tls13_uninspectable")       \
	X(probe_failed,         "the proxy's own handshake with the server failed")                                  \
	X(bad_certificate,      "the server's certificate is expired, untrusted, incomplete or for another name")    \
	X(client_rejects_ca,    "the client does not trust the interception CA, or it pins the server's certificate") \
	X(client_certificate,   "the server requires a client certificate, which cannot pass through interception")  \
	X(host_mismatch,        "the Host of the request differs from the server name")                              \
	X(bad_request,          "the request is malformed, too large, or has an ambiguous length")                   \
	X(bad_path,             "servers read this path in different ways, and one of them may be denied")           \
	X(bad_response,         "the response is malformed, too large, or has an ambiguous length")                  \
	X(forbidden_address,    "the destination is loopback, link-local or an address of the appliance")            \
	X(upstream_failed,      "the server could not be resolved or reached, or its handshake failed")              \
	X(timeout,              "a peer was too slow")                                                               \
	X(overload,             "a limit on connections, streams or buffered bytes was reached")               \
	X(blocked,              "a temporary block covers the client or the server")                                 \
	X(no_request,           "the client left without a request; it may reject the certificate")                  \
	X(renegotiation,        "a peer asked for TLS renegotiation, which cannot pass through interception")        \
	X(upgrade_removed,      "the protocol upgrade was removed, because no HTTP rule could read what follows")     \
	X(no_secret,            "the request has a placeholder, and its secret cannot be sent to this server") \
	X(no_server_name,       "the ClientHello has no server name; allow the address, or set allow_without_sni on the hostname rule") \
	X(secret_echoed,        "the response repeats an injected secret")
// clang-format on

namespace neuwerk::inspection {

enum class Reason : unsigned char {
#define NW_REASON_ENUM(name, why) name,
	NW_INSPECTION_REASONS(NW_REASON_ENUM)
#undef NW_REASON_ENUM
};

struct ReasonRow {
	std::string_view name, why;
};

inline constexpr ReasonRow reason_rows[] = {
#define NW_REASON_ROW(name, why) {#name, why},
	NW_INSPECTION_REASONS(NW_REASON_ROW)
#undef NW_REASON_ROW
};

[[nodiscard]] constexpr const ReasonRow &row_of(Reason reason)
{
	return reason_rows[static_cast<std::size_t>(reason)];
}

} // namespace neuwerk::inspection
