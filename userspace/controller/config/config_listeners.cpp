// Reads the sections http, metrics, api and storage, and determines the addresses of the listeners.
#include "controller/config/config_gossip.h"

#include "base/text.h"

#include <cctype>
#include <optional>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t tls_name_limit_count = 64;

void read_endpoint(ConfigReader &section, std::string_view key, std::optional<Endpoint> &out)
{
	section.scalar(key, [&](const std::string &written) -> Result<> {
		auto endpoint = parse_endpoint(written);
		if (!endpoint)
			return tl::unexpected(endpoint.error());
		out = *endpoint;
		return {};
	});
}

// "https://gate.example.com:8443/" → without the slash.
Result<> read_url(const std::string &written, std::string &out)
{
	constexpr std::string_view scheme = "https://";
	std::string url = written;
	while (!url.empty() && (url.back() == '/' || std::isspace(static_cast<unsigned char>(url.back()))))
		url.pop_back();
	url.erase(0, url.find_first_not_of(" \t"));
	if (url.find("://") == std::string::npos)
		return refuse(text('\'', written, "' is not a URL: external url must start with https://"));
	if (!url.starts_with(scheme))
		return refuse("external url must use https");
	const std::string host =
		url.substr(scheme.size(), url.find_first_of("/:?#", scheme.size()) - scheme.size());
	if (host.empty() || url.find_first_of(" \t\r\n") != std::string::npos)
		return refuse(text('\'', written, "' names no host: external url must have a host"));
	out = std::move(url);
	return {};
}

// `api.routing`, the canonical section, or `http.routing`.
void read_routing(ConfigReader &section, std::string_view other, std::optional<bool> &out,
		  std::string &fabric)
{
	section.section("routing", [&](ConfigReader &routing) {
		bool is_enabled = true;
		const bool is_said = routing.boolean("enabled", is_enabled);
		if (std::string named = read_place(routing); is_enabled && !named.empty())
			fabric = std::move(named);
		if (!is_said)
			return;
		if (out)
			routing.refuse("enabled", text("conflicts with ", other, ": use one of the two"));
		out = is_enabled;
	});
}

void read_http(ConfigReader &http, HttpConfig &out)
{
	read_endpoint(http, "bind", out.bind);
	read_endpoint(http, "advertise", out.advertise);
	http.scalar("external_url",
		    [&](const std::string &written) { return read_url(written, out.external_url); });
	read_path(http, "tls_dir", out.tls_directory);
	read_path(http, "cert_path", out.certificate_path);
	read_path(http, "key_path", out.key_path);
	read_path(http, "ca_path", out.ca_path);
	http.scalars("tls_san", tls_name_limit_count, [&](const std::string &written) -> Result<> {
		if (written.find_first_not_of(" \t") != std::string::npos)
			out.tls_names.push_back(written);
		return {};
	});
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

} // namespace

void read_listeners(ConfigReader &top, Config &out)
{
	std::optional<bool> passes_requests;
	top.section("http", [&](ConfigReader &http) {
		read_http(http, out.http);
		read_routing(http, "api.routing.enabled", passes_requests, out.gossip.routing_fabric);
	});
	top.section("metrics", [&](ConfigReader &metrics) {
		read_endpoint(metrics, "bind", out.metrics.bind);
		metrics.boolean("allow_public_bind", out.metrics.allow_public_bind);
		if (out.metrics.bind)
			if (const auto guarded = guard(*out.metrics.bind, out.metrics.allow_public_bind);
			    !guarded)
				metrics.refuse("bind", guarded.error().what);
	});
	top.section("api", [&](ConfigReader &api) {
		api.number("policy_body_max_mib", out.policy_body_max_mib, 1, 32);
		read_routing(api, "http.routing.enabled", passes_requests, out.gossip.routing_fabric);
	});
	out.passes_requests = passes_requests.value_or(true);
	top.section("storage", [&](ConfigReader &storage) {
		storage.number("free_space_min_mib", out.free_space_min_mib, 16, 1u << 20);
	});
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
	if (const auto guarded = guard(listeners.metrics, config.metrics.allow_public_bind); !guarded)
		return tl::unexpected(guarded.error());
	// The server's own addresses come first, then the names that the operator adds.
	listeners.tls_names = {format_address(address), format_address(listeners.advertise.address)};
	if (!listeners.http.address.is_unspecified())
		listeners.tls_names.push_back(format_address(listeners.http.address));
	listeners.tls_names.insert(listeners.tls_names.end(), config.http.tls_names.begin(),
				   config.http.tls_names.end());
	return listeners;
}

} // namespace neuwerk::daemon
