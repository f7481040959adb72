// Parses /etc/neuwerk/config.yaml. The larger sections are declared in config_*.cpp.
#include "controller/config/config.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "controller/config/config_gossip.h"

#include <sys/un.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// Such a file may be in the Runway dialect, which has neither a version nor data ports.
bool is_of_distribution(const ConfigReader &top)
{
	return top.is_section("cluster", "control_plane") || top.is_section("cluster", "data_plane") ||
	       top.is_section("cluster", "distribution");
}

void read_version(ConfigReader &top, std::string_view key)
{
	const bool has_version = top.scalar(key, [](const std::string &written) -> Result<> {
		if (written != "1")
			return refuse(
				text('\'', written, "' is not 1, the only version that this program reads"));
		return {};
	});
	if (!has_version && !is_of_distribution(top) && !is_of_fabric(top) && !top.has("listeners"))
		top.refuse("", "version is missing: start the file with version: 1");
}

// Checks the constraints that involve several keys.
void check_together(ConfigReader &top, Config &config)
{
	const auto has_side = [&](nw_side side) {
		return std::ranges::any_of(config.dataplane.ports, [&](const auto &port) {
			return port.side == side || port.side == NW_SIDE_BOTH;
		});
	};
	const bool has_ports = !config.dataplane.ports.empty();
	if (!has_ports && !is_of_distribution(top) && !is_of_fabric(top))
		top.refuse("dataplane.ports",
			   "missing: list the data interfaces here, or set bootstrap.data_interface");
	else if (has_ports && (!has_side(NW_SIDE_INSIDE) || !has_side(NW_SIDE_OUTSIDE)))
		top.refuse("dataplane.ports",
			   text("no port is ", has_side(NW_SIDE_INSIDE) ? "outside" : "inside",
				"; for a single port, use side: both"));
	if (config.http.tls_directory.empty())
		config.http.tls_directory = config.paths.state + "/http-tls";
	if (config.paths.socket.empty())
		config.paths.socket = config.paths.run + "/neuwerkd.sock";
	if (config.paths.socket.size() >= sizeof(sockaddr_un::sun_path))
		top.refuse("paths.socket",
			   text(config.paths.socket, " is longer than the ",
				sizeof(sockaddr_un::sun_path) - 1, " bytes allowed for a socket path"));
}

ConfigKeys general_keys(Config &config)
{
	PolicyConfig &policy = config.policy;
	// ConfigReader::parse() has applied the content.
	const auto read_defaults = [](ConfigReader &top, std::string_view key) {
		if (top.is_section(key))
			top.pass_over(key);
		else
			top.section(key, [](ConfigReader &) {}); // refuses any other value
	};
	const auto read_data_interface = [&config](const std::string &written) {
		return parse_interface(written).transform([&](const std::string &name) {
			config.dataplane.ports = {{.interface = name, .side = NW_SIDE_BOTH}};
		});
	};
	// clang-format off
	return {
		{"version", KeyValue{"`1`", R"({"const": 1})"}.shows("1").read_by(read_version), "Format of the file. A file with a fabric, a distribution section or Runway's `listeners` can omit it.", {.fallback = "required"}},
		{"gateway_defaults", KeyValue{"sections of this file", R"({"type": "object", "$ref": "#"})"}.read_by(read_defaults), "Settings that apply where the file has none of its own, on a node with data ports. Entries of `dataplane.host_services` are added. [`cluster member-config`](../cluster/modes.md#settings-that-members-share) prints this section."},
		{"bootstrap.management_interface", setting::parsed(config.management_interface, "interface name", parse_interface).shows(yaml_or_null(config.management_interface)), "Its first IPv4 address is the *management address*, which is otherwise `127.0.0.1`.", {.fallback = "none", .otherwise = "none, the listeners are on 127.0.0.1"}},
		{"bootstrap.data_interface", setting::string("interface name").parsed_by(read_data_interface), "Shorthand for `dataplane.ports` with one port of side `both`. Set only one of the two keys."},
		{"policy.default", setting::choice(policy.default_allow, {{"allow", true}, {"deny", false}}), "It applies to a [policy](policy.md) that omits `default_policy`. Until the first policy is applied, all traffic is denied regardless of this key.", {.applied_by = AppliedBy::reload}},
		{"policy.internal_cidr", setting::list(policy.internal, 64, "networks", parse_network, format_network).shows(policy.internal.empty() ? "null" : yaml_scalars(policy.internal, format_network)), "Traffic from these networks is evaluated against the policy. Traffic between two internal addresses is dropped unless a rule with `match.internal` allows it. For an address family that the list omits, the default is the connected networks of the `inside` and `both` ports, ignoring `/32` addresses. Set this key on a one-arm appliance, whose port also carries the outside network.", {.otherwise = "networks of the inside ports", .applied_by = AppliedBy::reload}},
		{"policy.file", setting::string(policy.file, "path"), "Policy document in JSON or YAML, applied [at a reload or start](#what-takes-effect-when).", {.otherwise = "none", .applied_by = AppliedBy::reload}},
		{"policy.dns_binding", setting::choice(policy.binds_strictly, {{"strict", true}, {"loose", false}}), "The [binding](../migrate/dns-hostname.md#strict-and-loose-binding) of a newly written policy that sets none. With `loose`, a policy without `hosts` also gets the [first-group order](../migrate/dns-hostname.md#the-first-group-order). Use the same value on all members.", {.after = "policy.default", .applied_by = AppliedBy::reload}},
	};
	// clang-format on
}

ConfigKeys path_keys(PathsConfig &paths)
{
	// clang-format off
	return {
		{"paths.state", setting::path(paths.state), "The [state directory](#state-directory)."},
		{"paths.run", setting::path(paths.run), "Directory for lock files, the poller's socket and the DNS grants that survive a restart."},
		{"paths.socket", setting::path(paths.socket), "Unix socket (mode 0600) of the [local API](api.md#authentication). The path has at most 107 bytes.", {.fallback = "`<run>/neuwerkd.sock`"}},
		{"paths.bpffs", setting::path(paths.bpffs), "Directory on a BPF file system for the pinned maps and links."},
	};
	// clang-format on
}

ConfigKeys log_keys(log::Level &level)
{
	// clang-format off
	return {
		{"log.level", setting::choice({"debug", "info", "warning", "error"}).read_by(setting::parsed(level, "", log::parse_level).read).shows(std::string(log::name(level))), "The [environment](#environment) overrides it. [`neuwerkctl settings log-level`](cli/settings.md#neuwerkctl-settings-log-level) changes it at run time."},
	};
	// clang-format on
}

ConfigKeys all_keys(Config &config, ConfigDraft &draft)
{
	ConfigKeys of_sections;
	for (const ConfigSection *section : config.sections)
		std::ranges::move(section->keys(config), std::back_inserter(of_sections));
	return join_keys({general_keys(config), dataplane_keys(config), listener_keys(config, draft),
			  path_keys(config.paths), cluster_keys(config, draft.cluster),
			  gossip_keys(config, draft), of_sections, idle_keys(config, draft),
			  log_keys(config.log_level)});
}

// Returns the lines of the keys that the file has.
Result<ConfigReader::Written> read_all(std::string_view yaml, Config &config, ConfigDraft &draft)
{
	auto top = NW_TRY(ConfigReader::parse(yaml));
	config.dataplane.sizes.flow_lines_max = NW_FLOW_LINES_MAX; // also without the section
	const ConfigKeys keys = all_keys(config, draft);
	read_keys(top, keys);
	// Errors in single keys are reported before conflicts between keys.
	NW_TRY(top.finish());
	config.passes_requests = draft.passes_requests.value_or(true);
	for (const NatGroup &group : config.dataplane.nat.groups)
		config.policy.nat_groups.push_back(group.name);
	for (const ConfigKey &key : keys)
		if (key.options.status == KeyStatus::ignored && top.written().contains(key.path))
			config.warnings.push_back(text(key.path, " has no effect (line ",
						       top.written().at(key.path), "): ", key.meaning));
	add_host_service_warnings(config);
	for (const UplinkNat &uplink : config.dataplane.uplinks)
		if (uplink.is_shared && uplink.is_default)
			config.warnings.push_back(
				text("dataplane.snat: the outside port ", uplink.interface,
				     " uses this address too, so its network must route it back: set `snat: "
				     "auto` or `snat: shared` on that port"));
	check_together(top, config);
	NW_TRY(top.finish());
	NW_TRY(settle_cluster(draft.cluster, config));
	NW_TRY(settle_records(draft.is_records_key_set, config));
	return top.written();
}

// Reads the file and passes its text to `parse`.
template <typename Out>
Result<Out> read_file(Files &files, const std::string &path, const ClusterFlags &flags,
		      ConfigSections sections,
		      Result<Out> (*parse)(std::string_view, const ClusterFlags &, ConfigSections))
{
	const auto yaml = NW_TRY(files.read(path));
	auto out = parse(yaml, flags, sections);
	if (!out && out.error().cause != ErrorCause::invalid_flag)
		return refuse(text(path, ": ", out.error().what));
	return out;
}

} // namespace

Result<Config> parse_config(std::string_view yaml, const ClusterFlags &flags, ConfigSections sections)
{
	Config config{.flags = flags, .sections = sections};
	ConfigDraft draft;
	return read_all(yaml, config, draft).transform([&](const auto &) { return std::move(config); });
}

Result<std::string> explain_config(std::string_view yaml, const ClusterFlags &flags, ConfigSections sections)
{
	Config config{.flags = flags, .sections = sections};
	ConfigDraft draft;
	return read_all(yaml, config, draft).transform([&](const ConfigReader::Written &written) {
		return explain_keys(all_keys(config, draft), written);
	});
}

ConfigKeys declared_keys(ConfigSections sections)
{
	return shown_keys_of({.sections = sections});
}

ConfigKeys shown_keys_of(Config config)
{
	ConfigDraft draft;
	return all_keys(config, draft);
}

Result<Config> read_config(Files &files, const std::string &path, const ClusterFlags &flags,
			   ConfigSections sections)
{
	return read_file(files, path, flags, sections, parse_config);
}

Result<std::string> read_explanation(Files &files, const std::string &path, const ClusterFlags &flags,
				     ConfigSections sections)
{
	return read_file(files, path, flags, sections, explain_config);
}

} // namespace neuwerk::daemon
