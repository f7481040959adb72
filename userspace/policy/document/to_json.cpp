// Writes a policy as the normalised document that parse() reads back to the same policy.
#include "policy/document/to_json.h"

#include "base/address.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "policy/model/gateway_traits.h"
#include "policy/document/document.h"
#include "policy/model/rule_traits.h"

#include <concepts>

namespace neuwerk::policy {

namespace {

Node node_of(const std::string &value)
{
	return Node::of_text(value);
}

template <std::integral Number>
Node node_of(Number value)
{
	return Node::of_integer(static_cast<std::int64_t>(value));
}

Node node_of(model::Action action, bool rejects)
{
	return node_of(std::string(action_name(action, rejects)));
}

Node node_of(model::Mode mode)
{
	return node_of(std::string(mode == model::Mode::audit ? "audit" : "enforce"));
}

Node node_of(const Network &prefix)
{
	return node_of(format_network(prefix));
}

Node node_of(const Endpoint &target)
{
	return node_of(target.port == 0 ? format_address(target.address) : format_endpoint(target));
}

Node node_of(const model::PortRange &ports)
{
	if (ports.first == ports.last)
		return node_of(ports.first);
	return node_of(text(ports.first, '-', ports.last));
}

// An object under construction; what is empty is left out.
struct Fields {
	std::vector<Node> members; // keys and values alternate

	[[nodiscard]] Node node() const
	{
		return Node::of_members(members);
	}

	Fields &set(std::string_view key, Node value)
	{
		members.push_back(Node::of_text(key));
		members.push_back(std::move(value));
		return *this;
	}

	Fields &flag(std::string_view key, bool is_set)
	{
		return is_set ? set(key, Node::of_boolean(true)) : *this;
	}

	Fields &disabled(bool is_disabled)
	{
		return is_disabled ? set("enabled", Node::of_boolean(false)) : *this;
	}

	template <typename T>
	Fields &set(std::string_view key, const std::optional<T> &value);

	template <typename T>
	Fields &list(std::string_view key, const std::vector<T> &values);
};

Node node_of(const model::NameMatch &match)
{
	return Fields().list("exact", match.exact).set("regex", match.regex).node();
}

Node node_of(const std::vector<model::NamedValues> &entries)
{
	Fields fields;
	for (const auto &entry : entries)
		fields.list(entry.name, entry.values);
	return fields.node();
}

Node node_of(const std::vector<model::NamedRegex> &entries)
{
	Fields fields;
	for (const auto &entry : entries)
		fields.set(entry.name, node_of(entry.regex));
	return fields.node();
}

Node node_of(const model::HttpHost &host)
{
	return Fields().list("exact", host.exact).set("regex", host.regex).node();
}

Node node_of(const model::HttpPath &path)
{
	return Fields().list("exact", path.exact).list("prefix", path.prefix).set("regex", path.regex).node();
}

Node node_of(const model::HttpQuery &query)
{
	return Fields()
		.list("keys_present", query.keys_present)
		.set("key_values_exact", node_of(query.key_values_exact))
		.set("key_values_regex", node_of(query.key_values_regex))
		.node();
}

Node node_of(const model::HttpHeaders &headers)
{
	return Fields()
		.list("require_present", headers.require_present)
		.list("deny_present", headers.deny_present)
		.set("exact", node_of(headers.exact))
		.set("regex", node_of(headers.regex))
		.node();
}

Node node_of(const model::HttpRequest &request)
{
	return Fields()
		.set("host", request.host)
		.list("methods", request.methods)
		.set("path", request.path)
		.set("query", request.query)
		.set("headers", request.headers)
		.node();
}

Node node_of(const model::HttpResponse &response)
{
	return Fields().set("headers", response.headers).node();
}

Node node_of(const model::Http &http)
{
	return Fields().set("request", http.request).set("response", http.response).node();
}

Node node_of(const model::Tls &tls)
{
	constexpr const char *uninspectable_words[] = {"allow", "deny", "probe"};
	const bool intercept = tls.mode == model::TlsMode::intercept;
	return Fields()
		.set("mode", node_of(std::string(intercept ? "intercept" : "metadata")))
		.set("sni", tls.sni)
		.set("server_dn", tls.server_dn)
		.set("server_san", tls.server_san)
		.set("server_cn", tls.server_cn)
		.list("fingerprint_sha256", tls.fingerprint_sha256)
		.list("trust_anchors_pem", tls.trust_anchors_pem)
		.set("tls13_uninspectable",
		     node_of(std::string(uninspectable_words[static_cast<int>(tls.tls13_uninspectable)])))
		.set("http", tls.http)
		.node();
}

Node node_of(const model::Match &match)
{
	Fields fields;
	fields.flag("internal", match.is_internal)
		.flag("asymmetric", match.is_asymmetric)
		.list("dst_cidrs", match.destinations)
		.list("hosts", match.hosts)
		.set("dns_hostname", match.dns_hostname);
	if (match.protocol) {
		std::vector<Node> protocols{node_of(format_protocol(*match.protocol))};
		for (const std::uint8_t protocol : match.more_protocols)
			protocols.push_back(node_of(format_protocol(protocol)));
		fields.set("proto", protocols.size() == 1 ? protocols.front() : Node::of_items(protocols));
	}
	if (match.sets)
		fields.list("dst_sets", match.sets->destinations)
			.list("src_port_sets", match.sets->source_ports)
			.list("dst_port_sets", match.sets->destination_ports);
	return fields.list("src_ports", match.source_ports)
		.list("dst_ports", match.destination_ports)
		.list("icmp_types", match.icmp_types)
		.list("icmp_codes", match.icmp_codes)
		.set("tls", match.tls ? std::optional(*match.tls) : std::nullopt)
		.node();
}

std::optional<std::string> expiry_of(std::int64_t expires_s)
{
	return expires_s == model::never_s || expires_s == model::disabled_s
		       ? std::nullopt
		       : std::optional(format_time_s(expires_s));
}

Node node_of(const model::SetEntry &entry)
{
	const auto expiry = expiry_of(entry.expires_s);
	return expiry ? Fields().set("value", node_of(entry.text)).set("expires", expiry).node()
		      : node_of(entry.text);
}

Node node_of(const model::NamedSet &set)
{
	return Fields()
		.set("id", node_of(set.id))
		.list("entries", set.entries)
		.list("feeds", set.feeds)
		.disabled(set.is_disabled)
		.node();
}

Node node_of(const model::Rule &rule)
{
	Fields fields;
	fields.set("id", node_of(rule.id))
		.set("priority", node_of(rule.priority))
		.set("action", node_of(rule.action, rule.rejects))
		.set("mode", node_of(rule.mode))
		.set("expires", expiry_of(rule.expires_s))
		.disabled(!is_enabled(rule))
		.set("match", node_of(rule.match));
	if (rule.match.dns_hostname)
		fields.set("match_dns_binding", Node::of_text(rule.strict_dns_binding ? "strict" : "loose"));
	return fields.flag("allow_in_audit", rule.allows.in_audit)
		.flag("allow_without_sni", rule.allows.without_sni)
		.flag("allow_private_answers", rule.allows.private_answers)
		.node();
}

Node node_of(const model::KubernetesSource &source)
{
	Fields labels;
	for (const auto &[key, value] : source.match_labels)
		labels.set(key, node_of(value));
	Fields selector;
	const bool pods = source.kind == model::KubernetesKind::pods;
	if (pods)
		selector.set("namespace", node_of(source.pod_namespace));
	selector.set("match_labels", labels.node());
	return Fields()
		.set("integration", node_of(source.integration))
		.set(pods ? "pod_selector" : "node_selector", selector.node())
		.node();
}

Node node_of(const model::Sources &sources)
{
	return Fields()
		.list("cidrs", sources.prefixes)
		.list("sets", sources.sets)
		.list("kubernetes", sources.kubernetes)
		.node();
}

Node node_of(const model::SourceGroup &group)
{
	std::optional<std::string> default_action;
	if (group.default_action)
		default_action = action_name(*group.default_action, group.default_rejects);
	Fields fields;
	fields.set("id", node_of(group.id))
		.set("priority", node_of(group.priority))
		.set("mode", node_of(group.mode))
		.set("sources", node_of(group.sources))
		.disabled(group.is_disabled)
		.list("rules", group.rules)
		.set("default_action", default_action)
		.set("threat_action",
		     group.denies_threats ? std::optional<std::string>("deny") : std::nullopt);
	if (group.takes_any_resolver)
		fields.set("any_resolver", Node::of_boolean(true));
	return fields.node();
}

Node node_of(const model::InboundRule &rule)
{
	std::vector<std::string> protocols;
	std::ranges::transform(rule.protocols, std::back_inserter(protocols), format_protocol);
	return Fields()
		.set("id", node_of(rule.id))
		.set("action", rule.denies ? std::optional<std::string>("deny") : std::nullopt)
		.list("from", rule.sources)
		.list("from_sets", rule.source_sets)
		.list("proto", protocols)
		.list("ports", rule.ports)
		.list("to", rule.destinations)
		.set("forward_to", rule.target)
		.set("expires", expiry_of(rule.expires_s))
		.disabled(!is_enabled(rule))
		.node();
}

Node node_of(const model::InjectionRule &rule)
{
	return Fields()
		.set("id", node_of(rule.id))
		.set("secret", node_of(rule.secret))
		.set("placeholder", node_of(rule.placeholder))
		.list("hosts", rule.hosts)
		.list("groups", rule.groups)
		.list("headers", rule.headers)
		.disabled(rule.is_disabled)
		.node();
}

Node node_of(const model::PolicyTest &test)
{
	Fields fields;
	if (!test.name.empty())
		fields.set("name", node_of(test.name));
	if (test.is_inbound)
		fields.set("inbound", Node::of_boolean(true));
	const std::string address = format_address(test.packet.destination);
	std::string to = test.hostname.empty() ? address : test.hostname;
	if (test.call) {
		to = (test.call->is_https ? "https://" : "http://") +
		     with_port(to, test.packet.destination_port) + test.call->target;
		Fields headers;
		for (const auto &[name, value] : test.call->headers)
			headers.set(name, node_of(value));
		fields.set("method", node_of(test.call->method)).set("headers", headers.node());
	}
	if (!test.hostname.empty())
		fields.set("to", node_of(to));
	return fields.set("from", node_of(format_address(test.packet.source)))
		.set(test.hostname.empty() ? "to" : "address", node_of(test.hostname.empty() ? to : address))
		.set("proto", node_of(format_protocol(test.packet.protocol)))
		.set("sport", node_of(test.packet.source_port))
		.set("dport", node_of(test.packet.destination_port))
		.set("icmp_type", node_of(test.packet.icmp_type))
		.set("icmp_code", node_of(test.packet.icmp_code))
		.set("expect", node_of(test.expect, test.expects_reject))
		.set("forward_to", test.target)
		.set("rule", test.rule)
		.node();
}

template <typename T>
Fields &Fields::set(std::string_view key, const std::optional<T> &value)
{
	return value ? set(key, node_of(*value)) : *this;
}

template <typename T>
Fields &Fields::list(std::string_view key, const std::vector<T> &values)
{
	if (values.empty())
		return *this;
	std::vector<Node> items;
	items.reserve(values.size());
	for (const T &value : values)
		items.push_back(node_of(value));
	return set(key, Node::of_items(items));
}

} // namespace

Node document_of(const model::Policy &policy)
{
	Fields document;
	document.set("default_policy", node_of(policy.default_policy, policy.default_rejects));
	if (!policy.asks_packet_order)
		document.set("dns_order", Node::of_text("first_group"));
	document.list("sets", policy.sets).list("source_groups", policy.source_groups);
	if (policy.source_groups.empty())
		document.set("source_groups", Node::of_items({}));
	document.list("inbound", policy.inbound)
		.list("inject", policy.injections)
		.list("tests", policy.tests);
	return document.node();
}

} // namespace neuwerk::policy
