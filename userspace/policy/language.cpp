// The table of the policy language. scripts/tidy --fix copies its words into docs/reference/policy.md.
#include "policy/language.h"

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
	{test, "tests[].", "PolicyTest", "a first packet, and what becomes of it", true},
};

constexpr Key keys[] = {
	{document, "default_policy", Absent::null, may, action, none, "`policy.default` of [config.yaml](config.md), which is `deny`", "what no group has decided; stored as it is resolved"},
	{document, "match_dns_binding", Absent::stays, may, binding, none, "`loose`", "of rules without one of their own"},
	{document, "source_groups", Absent::list, may, objects, group, "`[]`", "who is judged, and how"},
	{document, "tests", Absent::stays, may, objects, test, "none", "packets and what must become of them, at most 10,000; a write is refused if a test that it sends fails; a program that omits this key inherits the current tests, which only warn"},
	{document, "mode", Absent::gone, may, nothing, none, "", "groups and rules have a mode"},

	{group, "id", Absent::null, must, label, none, "", "its name in events, metrics and `explain`; unique. `internal`, `default` and `dns-intercept` are used for something else"},
	{group, "priority", Absent::null, may, priority, none, "place in the list, from 0", "lower is asked first; equal ones in the order of the document"},
	{group, "mode", Absent::null, must, mode, none, "", "of its rules and its `default_action`"},
	{group, "sources", Absent::null, must, object, sources, "", "the group holds a source that is in any of its lists; one of them has an entry"},
	{group, "rules", Absent::list, may, objects, rule, "`[]`", "the first that matches decides"},
	{group, "default_action", Absent::null, may, action, none, "none: the next group goes on", "what none of its rules matches"},

	{sources, "cidrs", Absent::list, may, prefixes, none, "`[]`", "networks; `0.0.0.0/0` is every IPv4 source on the inside, `::/0` every one of IPv6"},
	{sources, "ips", Absent::list, may, addresses, none, "`[]`", "single addresses"},
	{sources, "kubernetes", Absent::list, may, objects, kubernetes, "`[]`", "members of a Kubernetes cluster; [not enforced yet](#not-enforced-yet)"},

	{kubernetes, "integration", Absent::null, must, label, none, "", "name of the integration: `neuwerkctl integration list`"},
	{kubernetes, "pod_selector", Absent::null, may, object, pods, "–", "this or `node_selector`"},
	{kubernetes, "node_selector", Absent::null, may, object, nodes, "–", "this or `pod_selector`"},

	{pods, "namespace", Absent::null, must, label, none, "", "in which the pods are"},
	{pods, "match_labels", Absent::object, may, labels, none, "`{}`: all", "labels that a pod has"},
	{nodes, "match_labels", Absent::object, may, labels, none, "`{}`: all", "labels that a node has"},

	{rule, "id", Absent::null, must, words, none, "", "its name in events and `explain`; best unique in its group"},
	{rule, "priority", Absent::null, may, priority, none, "place in the list, from 0", "lower is asked first"},
	{rule, "action", Absent::null, must, action, none, "", "what becomes of a packet that matches"},
	{rule, "mode", Absent::null, may, mode, none, "that of the group", "`audit`: a deny only reports"},
	{rule, "match_dns_binding", Absent::stays, may, binding, none, "that of the document", "`strict`: with `dns_hostname`, packets go only to addresses that this rule's names had"},
	{rule, "match", Absent::null, must, object, match, "", "what every packet of the rule is like; `{}` matches everything"},

	{match, "dst_cidrs", Absent::list, may, prefixes, none, "any", "destination, together with `dst_ips`"},
	{match, "dst_ips", Absent::list, may, addresses, none, "any", "destination, together with `dst_cidrs`"},
	{match, "dns_hostname", Absent::null, may, regex, none, "any", "name that a client asks the [DNS proxy](dns.md) for"},
	{match, "proto", Absent::null, may, protocol, none, "`any`", "protocol. `icmp` without types and codes is the types 0, 3 and 11 with the codes 0 and 4: no ping. `icmpv6` without them is all of it"},
	{match, "src_ports", Absent::list, may, ports, none, "any", "source port"},
	{match, "dst_ports", Absent::list, may, ports, none, "any", "destination port of TCP and UDP: `443`, `8000-8099` in quotes"},
	{match, "icmp_types", Absent::list, may, octets, none, "any, see `proto`", "`8` is the request of a ping, `128` with `proto: icmpv6`; under `any` they are the types of IPv4. Errors about a packet of an allowed flow pass with it; no rule is asked"},
	{match, "icmp_codes", Absent::list, may, octets, none, "any, see `proto`", "what the type is about: `0` for a ping"},
	{match, "tls", Absent::null, may, object, tls, "any", "what a TLS connection shows; [not enforced yet](#not-enforced-yet)"},

	{tls, "mode", Absent::null, may, tls_mode, none, "`metadata`", "look at the handshake, or into the connection: then with `http` alone"},
	{tls, "sni", Absent::null, may, tls_name, tls_names, "any", "name that the client asks for"},
	{tls, "server_dn", Absent::null, may, label, none, "any", "subject of the certificate"},
	{tls, "server_san", Absent::null, may, tls_name, tls_names, "any", "one of the names that the certificate has"},
	{tls, "server_cn", Absent::null, may, tls_name, tls_names, "any", "the common name that the certificate has"},
	{tls, "fingerprint_sha256", Absent::list, may, fingerprints, none, "any", "of the certificate"},
	{tls, "trust_anchors_pem", Absent::list, may, certificates, none, "those of the system", "who may have signed it"},
	{tls, "tls13_uninspectable", Absent::null, may, lower_action, none, "`deny`", "where the certificate cannot be seen"},
	{tls, "http", Absent::null, may, object, http, "–", "with `intercept` only: what is asked, and answered"},

	{tls_names, "exact", Absent::list, may, texts, none, "`[]`", "one of these,"},
	{tls_names, "regex", Absent::null, may, regex, none, "none", "and this pattern"},

	{http, "request", Absent::null, may, object, http_request, "any", "what is asked; each part that is there must match"},
	{http, "response", Absent::null, may, object, http_response, "any", "what is answered"},

	{http_request, "host", Absent::null, may, object, http_host, "any", "whom it asks"},
	{http_request, "methods", Absent::list, may, names, none, "any", "`GET`, `POST`"},
	{http_request, "path", Absent::null, may, object, http_path, "any", "what it asks for"},
	{http_request, "query", Absent::null, may, object, http_query, "any", "parameters behind the path"},
	{http_request, "headers", Absent::null, may, object, http_headers, "any", "header fields"},
	{http_response, "headers", Absent::null, may, object, http_headers, "any", "header fields"},

	{http_host, "exact", Absent::list, may, texts, none, "`[]`", "one of these,"},
	{http_host, "regex", Absent::null, may, regex, none, "none", "or this pattern"},

	{http_path, "exact", Absent::list, may, texts, none, "`[]`", "one of these,"},
	{http_path, "prefix", Absent::list, may, texts, none, "`[]`", "or one of these beginnings,"},
	{http_path, "regex", Absent::null, may, regex, none, "none", "or this pattern"},

	{http_query, "keys_present", Absent::list, may, names, none, "`[]`", "all of these parameters are there"},
	{http_query, "key_values_exact", Absent::object, may, values, none, "`{}`", "each parameter has one of its values"},
	{http_query, "key_values_regex", Absent::object, may, regexes, none, "`{}`", "each parameter fits its pattern"},

	{http_headers, "require_present", Absent::list, may, names, none, "`[]`", "all of these are there"},
	{http_headers, "deny_present", Absent::list, may, names, none, "`[]`", "none of these is there"},
	{http_headers, "exact", Absent::object, may, values, none, "`{}`", "each field has one of its values"},
	{http_headers, "regex", Absent::object, may, regexes, none, "`{}`", "each field fits its pattern"},

	{test, "name", Absent::stays, may, words, none, "its place", "for the message"},
	{test, "from", Absent::stays, must, address, none, "", "source"},
	{test, "to", Absent::stays, must, address, none, "", "destination"},
	{test, "proto", Absent::stays, must, one_protocol, none, "", "protocol"},
	{test, "sport", Absent::stays, may, one_port, none, "49152", "source port"},
	{test, "dport", Absent::stays, may, one_port, none, "required for TCP and UDP", "destination port"},
	{test, "icmp_type", Absent::stays, may, one_octet, none, "8, or 128 for `icmpv6`", "type of an ICMP message"},
	{test, "icmp_code", Absent::stays, may, one_octet, none, "0", "its code"},
	{test, "expect", Absent::stays, must, action, none, "", "what must become of it"},
	{test, "rule", Absent::stays, may, rule_name, none, "any", "which one must have decided"},
};
// clang-format on

// Where the keys of each kind begin and end: readers ask for every object of a document.
struct Places {
	std::array<std::size_t, static_cast<std::size_t>(test) + 1> first{}, end{};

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
			collect_keys(key.inside, path + (key.value == objects ? "[]." : "."), out);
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
