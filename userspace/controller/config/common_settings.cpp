// Selects the common settings from the declarations of all keys.
#include "controller/config/common_settings.h"

#include "controller/config/gateway_defaults.h"

namespace neuwerk::daemon {

namespace {

bool is_common(const ConfigKey &key)
{
	const auto is_within = [&](std::string_view section) {
		return text(key.path, '.').starts_with(text(section, '.'));
	};
	constexpr std::array included{"policy.internal_cidr",
				      "dataplane.ipv6",
				      "dataplane.nat.mapping",
				      "dataplane.nat.exempt",
				      "dataplane.timeouts",
				      "server.zone",
				      "blocks.never",
				      "runtime.kubernetes",
				      "dns",
				      "log_export",
				      "proxy",
				      "tls_intercept.upstream_verify",
				      "balancer"};
	constexpr std::array excluded{"dns.bind",
				      "dns.target_ips",
				      "dns.cache_mib",
				      "log_export.hostname",
				      "proxy.threads",
				      "proxy.binary",
				      "proxy.parent.username",
				      "proxy.parent.password",
				      "balancer.geneve.interface",
				      "balancer.geneve.flows"};
	return std::ranges::any_of(included, is_within) && std::ranges::none_of(excluded, is_within) &&
	       key.value.shown && !key.options.is_hidden && key.options.status == KeyStatus::current &&
	       !key.path.contains("[]");
}

} // namespace

ConfigKeys zone_settings(const Config &config)
{
	ConfigKeys keys = shown_keys_of(config);
	std::erase_if(keys, std::not_fn(is_common));
	return keys;
}

std::string gateway_defaults_lines(const Config &config,
				   const std::vector<dataplane::HostService> &host_services)
{
	const ConfigKeys defaults = declared_keys(config.sections);
	ConfigKeys keys = zone_settings(config);
	// The zone has a line of its own, and a parent proxy needs its credentials.
	std::erase_if(keys, [&](const ConfigKey &key) {
		const auto declared = std::ranges::find(defaults, key.path, &ConfigKey::path);
		return key.path == "server.zone" || key.path.starts_with("proxy.parent") ||
		       (declared != defaults.end() && declared->value.shown == key.value.shown);
	});
	std::vector<std::string> entries;
	std::ranges::transform(host_services, std::back_inserter(entries), format_host_service);
	if (!entries.empty())
		keys.push_back({"dataplane.host_services", KeyValue().shows(yaml_list(entries))});
	std::ranges::sort(keys, {}, &ConfigKey::path);
	for (ConfigKey &key : keys)
		key = {text(gateway_defaults_key, '.', key.path), key.value};
	return explain_keys(keys, std::nullopt);
}

} // namespace neuwerk::daemon
