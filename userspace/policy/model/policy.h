// A policy document as plain values: what a person wrote, normalised, with every default resolved.
//
// Lists are in document order; an empty list constrains nothing. spec/dataplane §1 says what the fields mean.
#pragma once

#include "base/indirect.h"
#include "policy/model/packet.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace neuwerk::model {

enum class Action { allow, deny };
enum class Mode { enforce, audit }; // rule_traits.h says when an audited deny lets traffic pass

// How a document has said something. An edit needs it; two policies do not differ by it.
struct Wording {
	bool is_so = false;

	bool operator==(const Wording &) const
	{
		return true;
	}
};

struct PortRange {
	std::uint16_t first;
	std::uint16_t last; // inclusive, not below first

	bool operator==(const PortRange &) const = default;
};

// Matches when every present part does: unlike HTTP hosts, `exact` and `regex` are both required.
struct NameMatch {
	std::vector<std::string> exact;   // lower case, without trailing dots
	std::optional<std::string> regex; // RE2, searched, case-insensitive

	bool operator==(const NameMatch &) const = default;
};

struct NamedValues {
	std::string name;
	std::vector<std::string> values; // any of them

	bool operator==(const NamedValues &) const = default;
};

struct NamedRegex {
	std::string name;
	std::string regex; // case-sensitive

	bool operator==(const NamedRegex &) const = default;
};

// exact or regex
struct HttpHost {
	std::vector<std::string> exact;   // lower case
	std::optional<std::string> regex; // case-insensitive

	bool operator==(const HttpHost &) const = default;
};

// exact, prefix or regex; all case-sensitive
struct HttpPath {
	std::vector<std::string> exact;
	std::vector<std::string> prefix;
	std::optional<std::string> regex;

	bool operator==(const HttpPath &) const = default;
};

// Every entry must hold.
struct HttpQuery {
	std::vector<std::string> keys_present;
	std::vector<NamedValues> key_values_exact;
	std::vector<NamedRegex> key_values_regex;

	bool operator==(const HttpQuery &) const = default;
};

// Every entry must hold; names are lower case.
struct HttpHeaders {
	std::vector<std::string> require_present;
	std::vector<std::string> deny_present;
	std::vector<NamedValues> exact;
	std::vector<NamedRegex> regex;

	bool operator==(const HttpHeaders &) const = default;
};

struct HttpRequest {
	std::optional<HttpHost> host;
	std::vector<std::string> methods; // upper case
	std::optional<HttpPath> path;
	std::optional<HttpQuery> query;
	std::optional<HttpHeaders> headers;

	bool operator==(const HttpRequest &) const = default;
};

struct HttpResponse {
	std::optional<HttpHeaders> headers;

	bool operator==(const HttpResponse &) const = default;
};

// At least one of the two is present.
struct Http {
	std::optional<HttpRequest> request;
	std::optional<HttpResponse> response;

	bool operator==(const Http &) const = default;
};

enum class TlsMode { metadata, intercept };

// What a rule about the server's certificate does when TLS 1.3 hides the certificate.
enum class Uninspectable { allow, deny, probe };

struct Tls {
	TlsMode mode = TlsMode::metadata;
	std::optional<NameMatch> sni;
	std::optional<std::string> server_dn; // without blanks around ',' and '+'
	std::optional<NameMatch> server_san;
	std::optional<NameMatch> server_cn;
	std::vector<std::string> fingerprint_sha256; // 64 lower-case hex digits
	std::vector<std::string> trust_anchors_pem;  // non-empty: instead of the system's roots
	Uninspectable tls13_uninspectable = Uninspectable::deny;
	std::optional<Http> http; // intercept only

	bool operator==(const Tls &) const = default;
};

inline constexpr std::int64_t never_s = INT64_MAX; // as a Unix time

// Ids of Policy::sets. Each list extends the list of Match with the same name.
struct SetReferences {
	std::vector<std::string> destinations, source_ports, destination_ports;

	bool operator==(const SetReferences &) const = default;
};

// All present selectors must match.
struct Match {
	std::vector<Network> destinations;
	std::optional<std::string> dns_hostname;  // RE2, case-insensitive; selects names, not packets
	std::optional<std::uint8_t> protocol;     // absent: any
	std::vector<PortRange> source_ports;      // ICMP: the identifier
	std::vector<PortRange> destination_ports; // ICMP: always 0
	std::vector<std::uint8_t> icmp_types;
	std::vector<std::uint8_t> icmp_codes;
	Indirect<Tls> tls;
	std::vector<std::string> hosts = {};           // entries as in hosts/hosts.h; never with dns_hostname
	std::vector<std::uint8_t> more_protocols = {}; // alternatives to `protocol`
	Indirect<SetReferences> sets = {};
	// Only a resolved policy has this: the id of an address set that must contain the destination, or 0.
	std::uint16_t address_set = 0;
	bool is_internal = false; // It matches only internal destinations, which no other rule does.
	bool is_asymmetric =
		false; // Its packets may belong to connections that began through another router.

	bool operator==(const Match &) const = default;
};

// The grants that a group learns from DNS are compiled into a rule of this name.
inline constexpr const char *grant_rule_id = "__dns_allowlist";
// The same for the threat feeds of a group with `threat_action: deny`.
inline constexpr const char *threat_rule_id = "__threat_intel";

// A rule with `enabled: false` has this expiry time.
inline constexpr std::int64_t disabled_s = -never_s;

// The keys with which a rule asks for a risky meaning.
struct Permissions {
	bool in_audit = false;        // allow_in_audit
	bool without_sni = false;     // allow_without_sni
	bool private_answers = false; // allow_private_answers

	bool operator==(const Permissions &) const = default;
};

struct Rule {
	std::string id;
	std::uint32_t priority; // lower is evaluated first; ties keep document order
	Action action;
	Mode mode;
	Match match;
	// Packets must go to addresses that this rule's names resolved to. Always true with `hosts`.
	bool strict_dns_binding = false;
	Wording priority_is_place = {};
	std::int64_t expires_s = never_s;
	bool rejects = false; // The action is deny, and the client gets a TCP reset or an ICMP error.
	// Only a resolved policy has this: whether the document gives the rule hostnames, even expired ones.
	std::optional<bool> has_written_names = {};
	Permissions allows = {};
	Wording is_converted = {}; // It has the note of policy/conversion.h.

	bool operator==(const Rule &) const = default;
};

enum class KubernetesKind { pods, nodes };

struct KubernetesSource {
	std::string integration;
	KubernetesKind kind;
	std::string pod_namespace; // pods only
	std::vector<std::pair<std::string, std::string>> match_labels;

	auto operator<=>(const KubernetesSource &) const = default;
};

// The union of the lists; at least one is not empty.
struct Sources {
	std::vector<Network> prefixes;
	std::vector<KubernetesSource> kubernetes;
	std::vector<std::string> sets = {};

	bool operator==(const Sources &) const = default;
};

struct SourceGroup {
	std::string id; // unique, not blank
	std::uint32_t priority;
	Mode mode; // of default_action; rules have resolved it
	Sources sources;
	std::vector<Rule> rules;
	std::optional<Action> default_action; // absent: the next group that holds the source goes on
	bool denies_threats = false;
	bool default_rejects = false;
	bool takes_any_resolver = false; // Its allow rules with hosts need no DNS query from the client.
	bool is_disabled = false;        // It resolves to a group without sources.

	bool operator==(const SourceGroup &) const = default;
};

inline constexpr const char *inbound_group_id = "inbound"; // Reports name an inbound rule "inbound/ID".

// Decides on connections from outside. An allow rule with a target is a port forward, and any other is
// routed.
struct InboundRule {
	std::string id;
	std::vector<Network> sources = {}; // Unlike other lists, an empty one matches nothing.
	std::vector<std::string> source_sets = {};
	std::vector<std::uint8_t> protocols = {};
	std::vector<PortRange> ports = {};
	std::vector<Network> destinations = {};
	std::optional<Endpoint> target = {}; // Its port replaces the first of `ports`; 0 keeps all ports.
	std::int64_t expires_s = never_s;
	bool denies = false; // It closes what later rules of both kinds would open.

	bool operator==(const InboundRule &) const = default;
};

// Replaces a placeholder in the headers of allowed HTTPS requests with a stored secret. It decides nothing.
struct InjectionRule {
	std::string id;
	std::string secret = {}, placeholder = {};
	std::vector<std::string> hosts = {};   // entries as in Match::hosts
	std::vector<std::string> groups = {};  // An intercept rule of one of them must cover the connection.
	std::vector<std::string> headers = {}; // in lower case
	bool is_disabled = false;

	bool operator==(const InjectionRule &) const = default;
};

// The HTTP request of a test or an explanation.
struct HttpCall {
	bool is_https = true;
	std::string method = "GET";
	std::string target = "/";                                      // path and query, as in the URL
	std::vector<std::pair<std::string, std::string>> headers = {}; // with names in lower case

	bool operator==(const HttpCall &) const = default;
};

// What the author expects of one packet; it travels with the policy.
struct PolicyTest {
	std::string name; // empty: the author gave none
	Packet packet;
	Action expect;
	std::optional<std::string> rule; // that decides: its id, or "group/rule"
	std::string hostname = {};       // that the client resolves first; empty: none
	Indirect<HttpCall> call = {};    // set if `to` is a URL
	bool expects_reject = false;
	bool is_inbound = false;             // the key `inbound`
	std::optional<Endpoint> target = {}; // that a port forward must choose; port 0: any port

	bool operator==(const PolicyTest &) const = default;
};

// It has networks, ports, or else a hostname.
struct SetEntry {
	std::string text; // normalised; a hostname is an entry as in Match::hosts
	std::vector<Network> networks = {};
	std::optional<PortRange> ports = {};
	std::int64_t expires_s = never_s;

	[[nodiscard]] bool is_hostname() const
	{
		return networks.empty() && !ports;
	}
	bool operator==(const SetEntry &) const = default;
};

// It has either only ports or none.
struct NamedSet {
	std::string id;
	std::vector<SetEntry> entries = {};
	std::vector<std::string> feeds = {};
	bool is_disabled = false; // It resolves to an empty set.

	bool operator==(const NamedSet &) const = default;
};

// A source in `clients` that is in the address set is evaluated as if it had the address `alias`.
struct SourceAlias {
	std::uint16_t set;
	Network clients;
	Address alias;

	bool operator==(const SourceAlias &) const = default;
};

struct Policy {
	Action default_policy;
	std::vector<SourceGroup> source_groups;
	std::vector<PolicyTest> tests;
	Mode default_mode = Mode::enforce; // of default_policy; no document says audit, policy::audited does
	Wording binds_strictly = {};       // what its rules inherit
	bool asks_packet_order = false;    // false with dns_order: first_group
	std::vector<NamedSet> sets = {};
	std::vector<SourceAlias> aliases =
		{}; // Only a resolved policy has these. The first that applies counts.
	bool default_rejects = false;
	std::vector<InboundRule> inbound = {};
	std::vector<InjectionRule> injections = {};

	bool operator==(const Policy &) const = default;
};

[[nodiscard]] inline bool has_names(const Match &match)
{
	return match.dns_hostname || !match.hosts.empty();
}

[[nodiscard]] inline bool has_destination_sets(const Match &match)
{
	return match.address_set != 0 || (match.sets && !match.sets->destinations.empty());
}

[[nodiscard]] inline bool needs_certificate(const Tls &tls)
{
	return tls.server_dn || tls.server_san || tls.server_cn || !tls.fingerprint_sha256.empty() ||
	       !tls.trust_anchors_pem.empty();
}

// A rule that has only a dns_hostname is evaluated after the other rules of its group.
[[nodiscard]] inline bool selects_packets(const Match &match)
{
	return !match.dns_hostname || !match.destinations.empty() || match.protocol || match.tls ||
	       match.sets || !match.source_ports.empty() || !match.destination_ports.empty() ||
	       !match.icmp_types.empty() || !match.icmp_codes.empty();
}

} // namespace neuwerk::model
