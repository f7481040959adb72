// Declares the sections http, metrics, api, storage and admin, and determines the addresses of the listeners.
#include "controller/config/config_gossip.h"

#include "base/text.h"

#include <cctype>
#include <optional>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t tls_name_limit_count = 64;

KeyValue endpoint_value(std::optional<Endpoint> &out)
{
	return setting::parsed(out, "`ADDRESS:PORT`", parse_endpoint).shows(yaml_or_null(out));
}

// "https://gate.example.com:8443/" → without the slash.
Result<std::string> parse_external_url(const std::string &written)
{
	constexpr std::string_view scheme = "https://";
	std::string url = written;
	while (!url.empty() && (url.back() == '/' || std::isspace(static_cast<unsigned char>(url.back()))))
		url.pop_back();
	url.erase(0, url.find_first_not_of(" \t"));
	if (!url.contains("://"))
		return refuse(text('\'', written, "' is not a URL: external url must start with https://"));
	if (!url.starts_with(scheme))
		return refuse("external url must use https");
	const std::string host =
		url.substr(scheme.size(), url.find_first_of("/:?#", scheme.size()) - scheme.size());
	if (host.empty() || url.find_first_of(" \t\r\n") != std::string::npos)
		return refuse(text('\'', written, "' names no host: external url must have a host"));
	return url;
}

// Reads `api.routing`, the canonical section, or `http.routing`. `other` is `enabled` in the other section.
KeyValue mapping_with_routing(const char *other, Config &config, std::optional<bool> &out)
{
	const auto read_routing = [other, &config, &out](ConfigReader &routing) {
		bool is_enabled = true;
		setting::flag(is_enabled).read(routing, "enabled");
		if (std::string named = read_place(routing); is_enabled && !named.empty())
			config.gossip.routing_fabric = std::move(named);
		if (!routing.has("enabled"))
			return;
		if (out)
			routing.refuse("enabled", text("conflicts with ", other, ": use one of the two"));
		out = is_enabled;
	};
	return setting::mapping().checked_by([=](ConfigReader &in) { in.section("routing", read_routing); });
}

// /metrics has no authentication, so a public address must be allowed explicitly.
Result<> guard(const Endpoint &metrics, bool may_be_public)
{
	const Address &address = metrics.address; // 0.0.0.0 is public: it is every address
	if (address.is_loopback() || address.is_link_local() || address.is_private() || may_be_public)
		return {};
	return refuse(text("metrics bind ", format_endpoint(metrics),
			   " appears public; set metrics.allow_public_bind=true to override"));
}

ConfigKeys http_keys(Config &config, ConfigDraft &draft)
{
	HttpConfig &http = config.http;
	const auto add_name = [&http](const std::string &written) -> Result<> {
		if (written.find_first_not_of(" \t") != std::string::npos)
			http.tls_names.push_back(written);
		return {};
	};
	const auto check_metrics = [&out = config.metrics](ConfigReader &metrics) {
		if (const auto guarded = out.bind ? guard(*out.bind, out.allow_public_bind) : Result<>();
		    !guarded)
			metrics.refuse("bind", guarded.error().what);
	};
	// clang-format off
	return {
		{"http", mapping_with_routing("api.routing.enabled", config, draft.passes_requests), ""},
		{"http.bind", endpoint_value(http.bind), "Listen address of the HTTPS API. Write an IPv6 address in brackets and without a zone, as in `[::1]:8443`. `[::]:8443` listens on all IPv4 and IPv6 addresses.", {.otherwise = "port 8443 of the management address"}},
		{"http.advertise", endpoint_value(http.advertise), "Address at which clients reach the API. It is included in the certificate.", {.otherwise = "http.bind"}},
		{"http.external_url", setting::parsed(http.external_url, "HTTPS URL", parse_external_url).shows(yaml_or_null(http.external_url)), "URL of this node, as reported in the cluster status and in the `X-Cluster-Leader` header.", {.otherwise = "https://<advertise>"}},
		{"http.tls_dir", setting::path(http.tls_directory), "Directory of `node.crt`, `node.key` and `ca.crt`. `neuwerkd` creates missing files and [renews the certificate](../secure/certificates.md).", {.fallback = "`<state>/http-tls`"}},
		{"http.cert_path", setting::path(http.certificate_path), "Another path for `node.crt`.", {.otherwise = "in tls_dir"}},
		{"http.key_path", setting::path(http.key_path), "Another path for `node.key`.", {.otherwise = "in tls_dir"}},
		{"http.ca_path", setting::path(http.ca_path), "Another path for `ca.crt`.", {.otherwise = "in tls_dir"}},
		{"http.tls_san", setting::string("names or addresses").list(tls_name_limit_count).parsed_by(add_name).shows(yaml_scalars(http.tls_names)), "Additional subject alternative names for the generated certificate."},
		{"metrics", setting::mapping().checked_by(check_metrics), ""},
		{"metrics.bind", endpoint_value(config.metrics.bind), "Listen address of `/metrics`, `/health` and `/ready`, which have no authentication. It must be a loopback, private (RFC 1918, RFC 4193) or link-local address. `0.0.0.0` and `[::]` are rejected.", {.otherwise = "port 8080 of the management address"}},
		{"metrics.allow_public_bind", setting::flag(config.metrics.allow_public_bind), "Allows any address in `metrics.bind`."},
	};
	// clang-format on
}

} // namespace

ConfigKeys listener_keys(Config &config, ConfigDraft &draft)
{
	const std::string &fabric = config.gossip.routing_fabric;
	AdminConfig &admin = draft.admin;
	const auto enable_admin = [&](ConfigReader &) {
		if (draft.has_admin)
			config.admin = admin;
		if (draft.has_admin && !admin.has_tls && !admin.bind.address.is_loopback())
			config.warnings.emplace_back(
				"admin.bind: tokens cross the network in clear text: set admin.tls: true");
	};
	// clang-format off
	return join_keys({http_keys(config, draft), {
		{"api", mapping_with_routing("http.routing.enabled", config, draft.passes_requests), ""},
		{"api.policy_body_max_mib", setting::number(config.policy_body_max_mib, 1, 32), "Largest request body for routes that accept a policy document, in MiB. Other routes accept 2 MiB."},
		{"api.routing.enabled", setting::flag().shows(yaml_boolean(config.passes_requests)), "A cluster member forwards requests that need the leader. When `false`, it answers HTTP 421 and puts the leader's `external_url` in `X-Cluster-Leader`.", {.aliases = {"http.routing.enabled"}}},
		{"api.routing.type", setting::choice({"local", "cluster"}).shows(fabric.empty() ? "local" : "cluster"), "With `cluster`, the node uses a fabric for [request routing](../cluster/fabric-sessions.md#routing).", {.aliases = {"http.routing.type"}, .is_hidden = fabric.empty()}},
		{"api.routing.cluster.name", setting::string("name").shows(yaml_or_null(fabric)), "The fabric for `type: cluster`.", {.aliases = {"http.routing.cluster.name"}, .is_hidden = fabric.empty()}},
		{"storage.free_space_min_mib", setting::number(config.free_space_min_mib, 16, 1U << 20), "Minimum free space in the state directory, in MiB. Below it, the node rejects writes with HTTP 507 and hands over cluster leadership. Below a quarter of it, the node also stops replicating, and catches up once space is free. The node preallocates another quarter so that it can always write its Raft log.", {.after = "admin"}},
		{"admin", setting::mapping().checked_by(enable_admin), ""},
		{"admin.enabled", setting::flag(draft.has_admin), "Enables a [second API listener](api.md#data-planes) for clients written for Runway."},
	}, hidden_if(!draft.has_admin, {
		{"admin.port", setting::port(admin.bind.port), "Port of the second listener.", {.after = "admin.bind"}},
		{"admin.bind", setting::parsed(admin.bind.address, "address", parse_address).shows(yaml_scalar(format_address(admin.bind.address))), "Address of the second listener."},
		{"admin.tls", setting::flag(admin.has_tls), "The second listener uses HTTPS, with the API certificate."},
	})});
	// clang-format on
}

Result<Listeners> listeners_of(const Config &config, std::optional<Address> management)
{
	const Address address = management.value_or(ipv4_loopback);
	Listeners listeners;
	listeners.http = config.http.bind.value_or(Endpoint{address, HttpConfig::default_port});
	listeners.metrics = config.metrics.bind.value_or(Endpoint{address, MetricsConfig::default_port});
	listeners.advertise = config.http.advertise.value_or(listeners.http);
	listeners.external_url = config.http.external_url.empty()
					 ? text("https://", format_endpoint(listeners.advertise))
					 : config.http.external_url;
	NW_TRY(guard(listeners.metrics, config.metrics.allow_public_bind));
	// The server's own addresses come first, then the names that the operator adds.
	listeners.tls_names = {format_address(address), format_address(listeners.advertise.address)};
	if (!listeners.http.address.is_unspecified())
		listeners.tls_names.push_back(format_address(listeners.http.address));
	listeners.tls_names.insert(listeners.tls_names.end(), config.http.tls_names.begin(),
				   config.http.tls_names.end());
	return listeners;
}

} // namespace neuwerk::daemon
