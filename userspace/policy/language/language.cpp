// Holds the table of the policy language. scripts/tidy --fix copies its text into docs/reference/policy.md.
#include "policy/language/language.h"

#include <array>
#include <cstddef>
#include <iterator>

namespace neuwerk::policy {

namespace {

using enum Kind;
using enum Value;

constexpr bool must = true, may = false;

// clang-format off
constexpr ObjectKind objects_of_a_document[] = {
	{document, "", "Policy", "", true},
	{set, "sets[].", "PolicySet", "", true},
	{set_entry, "sets[].entries[].", "PolicySetEntry", "", true},
	{group, "source_groups[].", "PolicyGroup", "", true},
	{sources, "source_groups[].sources.", "PolicySources", "at least one source", true},
	{kubernetes, "kubernetes[].", "PolicyKubernetesSource", "either pod_selector or node_selector", true},
	{pods, "kubernetes[].pod_selector.", "PolicyPodSelector", "", true},
	{nodes, "kubernetes[].node_selector.", "PolicyNodeSelector", "", true},
	{rule, "source_groups[].rules[].", "PolicyRule", "", true},
	{match, "match.", "PolicyMatch", "lists are OR, keys are AND", true},
	{tls, "tls.", "PolicyTls", "", true},
	{tls_names, "tls.sni. tls.server_san. tls.server_cn.", "PolicyNameMatch", "", false},
	{http, "http.", "PolicyHttp", "", false},
	{http_request, "request.", "PolicyHttpRequest", "", true},
	{http_response, "response.", "PolicyHttpResponse", "", true},
	{http_host, "host.", "PolicyHttpHost", "", false},
	{http_path, "path.", "PolicyHttpPath", "", false},
	{http_query, "query.", "PolicyHttpQuery", "", false},
	{http_headers, "headers.", "PolicyHttpHeaders", "", false},
	{inbound, "inbound[].", "PolicyInboundRule", "needs from or from_sets; an allow rule also needs proto, and forward_to or to", true},
	{injection, "inject[].", "PolicyInjectionRule", "puts a stored secret into a request header", true},
	{test, "tests[].", "PolicyTest", "a test packet and its expected result", true},
};

constexpr Key keys[] = {
	{document, "language", Absent::stays, may, version, none, "`2`", "Version of the policy language. A document that has this key never [keeps the meanings of version 1](../migrate/language-1.md). It is not stored."},
	{document, "default_policy", Absent::null, may, action, none, "`policy.default` in [config.yaml](config.md) (`deny`)", "Action for traffic that no group decides. If omitted, the default is written into the stored policy."},
	{document, "match_dns_binding", Absent::stays, may, binding, none, "`policy.dns_binding` in [config.yaml](config.md) (`strict`)", "Default `match_dns_binding` for all rules."},
	{document, "dns_order", Absent::stays, may, dns_order, none, "`packet`", "[Order](../policy/dns.md#which-names-resolve) in which the DNS proxy evaluates a query."},
	{document, "sets", Absent::stays, may, objects, set, "none", "[Named sets](../policy/lists.md) that groups and rules refer to. An API client that omits this key inherits the current sets."},
	{document, "source_groups", Absent::list, may, objects, group, "`[]`", "Groups of clients, each with its own rules."},
	{document, "inbound", Absent::stays, may, objects, inbound, "none", "[Port forwards and other rules](#inbound-rules) for connections from outside. An API client that omits this key inherits the current rules."},
	{document, "inject", Absent::stays, may, objects, injection, "none", "Up to 256 [rules that put stored secrets into request headers](#injection-rules). An API client that omits this key inherits the current rules."},
	{document, "tests", Absent::stays, may, objects, test, "none", "Up to 10,000 test packets with expected results. A write is rejected if a test that it contains fails. An API client that omits this key inherits the current tests, which only warn."},
	{document, "mode", Absent::gone, may, nothing, none, "", "Removed. Set `mode` on a group or rule."},

	{set, "id", Absent::null, must, set_id, none, "", "Unique set name: up to 64 letters, digits, dots, hyphens and underscores."},
	{set, "description", Absent::stays, may, words, none, "none", "Free text without an effect on traffic."},
	{set, "enabled", Absent::stays, may, flag, none, "`true`", "With `false`, the set is empty."},
	{set, "entries", Absent::stays, may, set_entries, set_entry, "none", "Addresses, networks, ranges and hostnames, or else ports and port ranges."},
	{set, "feeds", Absent::stays, may, set_ids, none, "none", "[Feeds](../policy/lists.md#feeds) whose entries are in the set, as shown by `neuwerkctl feed list`."},

	{set_entry, "value", Absent::null, must, set_value, none, "", "The entry."},
	{set_entry, "expires", Absent::stays, may, Value::time, none, "never", "Time at which the entry [expires](../policy/lists.md#expiry)."},
	{set_entry, "description", Absent::stays, may, words, none, "none", "Free text without an effect on traffic."},

	{group, "id", Absent::null, must, label, none, "", "Unique group name, shown in events, metrics and `explain`. Avoid `internal`, `inbound`, `default` and `dns-intercept`, which Neuwerk uses itself."},
	{group, "description", Absent::stays, may, words, none, "none", "Free text without an effect on traffic."},
	{group, "enabled", Absent::stays, may, flag, none, "`true`", "With `false`, the group has no clients."},
	{group, "priority", Absent::null, may, priority, none, "position in the list, from 0", "Groups with lower values are evaluated first. Ties follow document order."},
	{group, "mode", Absent::null, must, mode, none, "", "Mode of the group's rules and its `default_action`. In `audit` mode, a deny is reported and the traffic passes."},
	{group, "sources", Absent::null, must, object, sources, "", "Clients in the group. A client must be in one of the lists. At least one list needs an entry."},
	{group, "rules", Absent::list, may, objects, rule, "`[]`", "Rules of the group. The first matching rule decides."},
	{group, "default_action", Absent::null, may, action, none, "none: the next group is evaluated", "Action when no rule of the group matches."},
	{group, "threat_action", Absent::stays, may, threat_action, none, "`alert`", "With `deny`, the entries of all [threat feeds](../policy/lists.md#threat-intelligence) are denied before the first rule of the group."},
	{group, "any_resolver", Absent::stays, may, flag, none, "`false`", "With `true`, `hosts` also applies to clients that [resolve names elsewhere](../policy/dns.md#any_resolver)."},

	{sources, "cidrs", Absent::list, may, prefixes, none, "`[]`", "Source networks. `0.0.0.0/0` matches every IPv4 client on the inside, and `::/0` every IPv6 client."},
	{sources, "ips", Absent::list, may, addresses, none, "`[]`", "Individual source addresses."},
	{sources, "sets", Absent::stays, may, set_ids, none, "none", "[Sets](../policy/lists.md) whose addresses are sources."},
	{sources, "kubernetes", Absent::list, may, objects, kubernetes, "`[]`", "Pods or nodes of a [Kubernetes cluster](#kubernetes-sources)."},

	{kubernetes, "integration", Absent::null, must, label, none, "", "Integration name, as shown by `neuwerkctl integration list`."},
	{kubernetes, "pod_selector", Absent::null, may, object, pods, "–", "Selects pods. Set either this key or `node_selector`."},
	{kubernetes, "node_selector", Absent::null, may, object, nodes, "–", "Selects nodes. Set either this key or `pod_selector`."},

	{pods, "namespace", Absent::null, must, label, none, "", "Namespace of the pods."},
	{pods, "match_labels", Absent::object, may, labels, none, "`{}`: all", "Labels that a pod must have."},
	{nodes, "match_labels", Absent::object, may, labels, none, "`{}`: all", "Labels that a node must have."},

	{rule, "id", Absent::null, must, words, none, "", "Rule name, shown in events and `explain`. It should be unique within the group."},
	{rule, "description", Absent::stays, may, words, none, "none", "Free text without an effect on traffic."},
	{rule, "enabled", Absent::stays, may, flag, none, "`true`", "With `false`, the rule matches nothing, like an [expired](../policy/lists.md#expiry) one."},
	{rule, "priority", Absent::null, may, priority, none, "position in the list, from 0", "Rules with lower values are evaluated first."},
	{rule, "action", Absent::null, must, action, none, "", "Action for matching traffic."},
	{rule, "mode", Absent::null, may, mode, none, "the group's mode", "In an enforcing group, a deny in `audit` mode [only reports](#audit-mode), and the other rules decide."},
	{rule, "allow_in_audit", Absent::stays, may, flag, none, "`false`", "With `true`, a deny in `audit` mode allows what it matches, although its group enforces."},
	{rule, "allow_without_sni", Absent::stays, may, flag, none, "`false`", "With `true`, an allow by hostname also matches a TLS connection to port 443 [without a server name](../policy/dns.md#server-names). Such a connection reaches every site at the address."},
	{rule, "allow_private_answers", Absent::stays, may, flag, none, "`false`", "With `true`, the wildcards and feeds of an allow rule also open [private addresses](../policy/dns.md#private-addresses-in-answers)."},
	{rule, "match_dns_binding", Absent::stays, may, binding, none, "the document's value", "Applies to rules with `dns_hostname` and other selectors. With `strict`, the selectors match only addresses that the rule's hostnames resolved to. With `loose`, they match any address."},
	{rule, "expires", Absent::stays, may, Value::time, none, "never", "Time from which the rule [matches nothing](../policy/lists.md#expiry)."},
	{rule, "match", Absent::null, must, object, match, "", "Selectors that traffic must match. `{}` matches everything."},

	{match, "internal", Absent::stays, may, flag, none, "`false`", "With `true`, the rule matches only [traffic to internal networks](#traffic-between-inside-networks), which no other rule matches."},
	{match, "asymmetric", Absent::stays, may, flag, none, "`false`", "With `true`, an internal rule also allows replies whose request took [another router](../network/uplinks.md#a-second-router-inside)."},
	{match, "dst_cidrs", Absent::list, may, prefixes, none, "any", "Destination networks. The destination must be in this list, in `dst_ips` or in `dst_sets`."},
	{match, "dst_ips", Absent::list, may, addresses, none, "any", "Destination addresses. The destination must be in this list, in `dst_cidrs` or in `dst_sets`."},
	{match, "dst_sets", Absent::stays, may, set_ids, none, "any", "[Sets](../policy/lists.md) of destination addresses and hostnames. Together with `hosts`, only their addresses count."},
	{match, "hosts", Absent::stays, may, hosts, none, "any", "[Hostnames (FQDNs) and wildcards](../policy/dns.md#entries), such as `api.example.com`, `'*.example.com'` or `.example.com`, and [presets](../policy/presets.md) such as `'@pypi'`."},
	{match, "dns_hostname", Absent::null, may, regex, none, "any", "[Older form](../migrate/dns-hostname.md) of `hosts`."},
	{match, "proto", Absent::null, may, protocol, none, "`any`", "IP protocol, or a list such as `[tcp, udp]`. [ESP and GRE](#esp-and-gre) pass only by a rule that names them. Without types and codes, a deny of `icmp` matches all types. An allow matches types 0, 3 and 11 with codes 0 and 4, which excludes ping. `icmpv6` matches all types, and so does `icmp` in a list with other protocols."},
	{match, "src_ports", Absent::list, may, ports, none, "any", "TCP or UDP source ports."},
	{match, "dst_ports", Absent::list, may, ports, none, "any", "TCP or UDP destination ports, such as `443` or the quoted range `'8000-8099'`."},
	{match, "src_port_sets", Absent::stays, may, set_ids, none, "any", "Sets of ports that extend `src_ports`."},
	{match, "dst_port_sets", Absent::stays, may, set_ids, none, "any", "Sets of ports that extend `dst_ports`."},
	{match, "icmp_types", Absent::list, may, octets, none, "any, see `proto`", "ICMP types. Ping is `8`, or `128` with `proto: icmpv6`. With `proto: any`, these are IPv4 types. ICMP errors about an allowed flow need no rule."},
	{match, "icmp_codes", Absent::list, may, octets, none, "any, see `proto`", "ICMP codes. Ping uses `0`."},
	{match, "tls", Absent::null, may, object, tls, "any", "Properties of a [TLS connection or its HTTP requests](../policy/tls-rules.md). Such a rule matches only TCP."},

	{tls, "mode", Absent::null, may, tls_mode, none, "`metadata`", "`metadata` matches on the handshake. `intercept` matches on decrypted traffic and accepts only the `http` selector."},
	{tls, "sni", Absent::null, may, tls_name, tls_names, "any", "Server name (SNI) that the client sends. A client can send any name to any address, so an allow rule also needs `hosts` or a destination."},
	{tls, "server_dn", Absent::null, may, label, none, "any", "Subject of the server certificate."},
	{tls, "server_san", Absent::null, may, tls_name, tls_names, "any", "A subject alternative name of the server certificate."},
	{tls, "server_cn", Absent::null, may, tls_name, tls_names, "any", "Common name of the server certificate."},
	{tls, "fingerprint_sha256", Absent::list, may, fingerprints, none, "any", "SHA-256 fingerprints of accepted server certificates."},
	{tls, "trust_anchors_pem", Absent::list, may, certificates, none, "the system trust store", "CAs that may sign the server certificate."},
	{tls, "tls13_uninspectable", Absent::null, may, uninspectable, none, "`deny`", "What a rule about the certificate does when [TLS 1.3 hides it](../policy/tls-rules.md#tls-13)."},
	{tls, "http", Absent::null, may, object, http, "–", "HTTP request and response selectors. Requires `mode: intercept`."},

	{tls_names, "exact", Absent::list, may, texts, none, "`[]`", "The name must be in this list."},
	{tls_names, "regex", Absent::null, may, regex, none, "none", "The name must match this pattern, in addition to `exact`."},

	{http, "request", Absent::null, may, object, http_request, "any", "Request selectors. All that are set must match."},
	{http, "response", Absent::null, may, object, http_response, "any", "Response selectors."},

	{http_request, "host", Absent::null, may, object, http_host, "any", "Host of the request."},
	{http_request, "methods", Absent::list, may, names, none, "any", "HTTP methods, such as `GET` or `POST`."},
	{http_request, "path", Absent::null, may, object, http_path, "any", "Path of the request."},
	{http_request, "query", Absent::null, may, object, http_query, "any", "Query parameters."},
	{http_request, "headers", Absent::null, may, object, http_headers, "any", "Request headers."},
	{http_response, "headers", Absent::null, may, object, http_headers, "any", "Response headers."},

	{http_host, "exact", Absent::list, may, texts, none, "`[]`", "Matches a host in this list."},
	{http_host, "regex", Absent::null, may, regex, none, "none", "Matches a host by pattern, as an alternative to `exact`."},

	{http_path, "exact", Absent::list, may, texts, none, "`[]`", "Matches a path in this list."},
	{http_path, "prefix", Absent::list, may, texts, none, "`[]`", "Matches a path by prefix, as an alternative to `exact` and `regex`."},
	{http_path, "regex", Absent::null, may, regex, none, "none", "Matches a path by pattern, as an alternative to `exact` and `prefix`."},

	{http_query, "keys_present", Absent::list, may, names, none, "`[]`", "Parameters that must all be present."},
	{http_query, "key_values_exact", Absent::object, may, values, none, "`{}`", "Each parameter must have one of the listed values."},
	{http_query, "key_values_regex", Absent::object, may, regexes, none, "`{}`", "Each parameter must match its pattern."},

	{http_headers, "require_present", Absent::list, may, names, none, "`[]`", "Headers that must all be present."},
	{http_headers, "require_absent", Absent::stays, may, names, none, "none", "Headers that must all be absent."},
	{http_headers, "deny_present", Absent::list, may, names, none, "`[]`", "In an allow rule, the same as `require_absent`. A deny rule cannot have it."},
	{http_headers, "exact", Absent::object, may, values, none, "`{}`", "Each header must have one of the listed values."},
	{http_headers, "regex", Absent::object, may, regexes, none, "`{}`", "Each header must match its pattern."},

	{inbound, "id", Absent::stays, must, label, none, "", "Unique rule name. Events and `explain` show it with the group `inbound`."},
	{inbound, "description", Absent::stays, may, words, none, "none", "Free text without an effect on traffic."},
	{inbound, "enabled", Absent::stays, may, flag, none, "`true`", "With `false`, the rule matches nothing."},
	{inbound, "action", Absent::stays, may, inbound_action, none, "`allow`", "A deny rule closes what later rules would open. Without `proto`, `ports` or `to`, it matches all of them."},
	{inbound, "from", Absent::stays, may, inbound_sources, none, "required without `from_sets`", "Sources of the connection. The entry `any` matches every address."},
	{inbound, "from_sets", Absent::stays, may, set_ids, none, "none", "[Sets](../policy/lists.md) that extend `from`. They can have feeds, but no hostnames."},
	{inbound, "proto", Absent::stays, may, inbound_protocol, none, "required to allow", "IP protocol. `icmp` and `icmpv6` match only ping, and cannot have `forward_to`."},
	{inbound, "ports", Absent::stays, may, ports, none, "required for TCP and UDP", "Ports that the client connects to."},
	{inbound, "to", Absent::stays, may, prefixes, none, "all SNAT addresses with `forward_to`, else required", "Addresses that the client connects to."},
	{inbound, "forward_to", Absent::stays, may, target, none, "none: the packet is routed", "Inside host of a port forward. With a port, `ports` must be one port or one range, which then starts at this port."},
	{inbound, "expires", Absent::stays, may, Value::time, none, "never", "Time from which the rule [matches nothing](../policy/lists.md#expiry)."},

	{injection, "id", Absent::stays, must, label, none, "", "Unique rule name, shown by `explain` and in refusals."},
	{injection, "description", Absent::stays, may, words, none, "none", "Free text without an effect on traffic."},
	{injection, "enabled", Absent::stays, may, flag, none, "`true`", "With `false`, the rule replaces nothing."},
	{injection, "secret", Absent::stays, must, secret_name, none, "", "Name of a secret that was stored with `neuwerkctl secret set --host`."},
	{injection, "placeholder", Absent::stays, must, placeholder, none, "", "Text that clients send instead of the secret: 8 to 256 letters, digits, dots, hyphens and underscores."},
	{injection, "hosts", Absent::stays, must, hosts, none, "", "Up to 32 hostnames and wildcards that get the secret. The secret must be stored for them too."},
	{injection, "groups", Absent::stays, must, group_ids, none, "", "Source groups whose clients may use the secret. An `intercept` rule of one of them must cover the connection."},
	{injection, "headers", Absent::stays, may, header_names, none, "`authorization`, `api-key`, `x-api-key`, `x-auth-token`, `x-goog-api-key` and `private-token`", "Request headers in which the placeholder is replaced."},

	{test, "name", Absent::stays, may, words, none, "position in the list", "Name shown in the test result."},
	{test, "from", Absent::stays, must, address, none, "", "Source address."},
	{test, "to", Absent::stays, must, host_or_address, none, "", "Destination. With a hostname, the client resolves it and then connects. With a URL, it also sends that request."},
	{test, "address", Absent::stays, may, address, none, "33.0.0.1 or 2d00::1", "Address that the hostname in `to` resolves to. Set it if address rules matter."},
	{test, "method", Absent::stays, may, label, none, "`GET`", "HTTP method, if `to` is a URL."},
	{test, "headers", Absent::stays, may, labels, none, "none", "Request headers by name, if `to` is a URL."},
	{test, "proto", Absent::stays, may, one_protocol, none, "required without a URL", "IP protocol."},
	{test, "sport", Absent::stays, may, one_port, none, "49152", "Source port."},
	{test, "dport", Absent::stays, may, one_port, none, "the port of a URL, else required for TCP and UDP", "Destination port."},
	{test, "icmp_type", Absent::stays, may, one_octet, none, "8, or 128 for `icmpv6`", "ICMP type."},
	{test, "icmp_code", Absent::stays, may, one_octet, none, "0", "ICMP code."},
	{test, "expect", Absent::stays, must, action, none, "", "Expected result. `deny` also accepts a reject."},
	{test, "inbound", Absent::stays, may, flag, none, "`false`", "With `true`, the inbound rules decide. They also decide if the source is neither internal nor in a group."},
	{test, "forward_to", Absent::stays, may, target, none, "any", "Target that a port forward must choose. It implies `inbound: true`."},
	{test, "rule", Absent::stays, may, rule_name, none, "any", "Rule that must decide the result."},
};
// clang-format on

// Indexes the keys of each kind, because readers look them up for every object of a document.
struct Places {
	std::array<std::size_t, static_cast<std::size_t>(inbound) + 1> first{}, end{};

	constexpr Places()
	{
		for (std::size_t i = 0; i < std::size(keys); i++) {
			const auto kind = static_cast<std::size_t>(keys[i].object);
			if (end[kind] == 0)
				first[kind] = i;
			else if (end[kind] != i)
				throw "the keys of an object do not stand together";
			end[kind] = i + 1;
		}
	}
};
constexpr Places places;

void collect_keys(Kind object, const std::string &around, std::vector<std::string> &out)
{
	for (const Key &key : keys_of(object)) {
		if (key.absent == Absent::gone)
			continue;
		const std::string path = around + std::string(key.name);
		out.push_back(path);
		if (key.inside != none)
			collect_keys(key.inside,
				     path + (key.value == objects || key.value == set_entries ? "[]." : "."),
				     out);
	}
}

} // namespace

std::span<const Key> keys_of(Kind object)
{
	const auto kind = static_cast<std::size_t>(object);
	return std::span(keys).subspan(places.first[kind], places.end[kind] - places.first[kind]);
}

std::span<const ObjectKind> object_kinds()
{
	return objects_of_a_document;
}

std::vector<std::string> known_keys()
{
	std::vector<std::string> out;
	collect_keys(document, "", out);
	return out;
}

} // namespace neuwerk::policy
