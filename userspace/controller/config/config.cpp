// Parses /etc/neuwerk/config.yaml. The larger sections are in config_*.cpp.
#include "controller/config/config.h"

#include "base/error_cause.h"
#include "base/text.h"
#include "controller/config/config_distribution.h"
#include "controller/config/config_gossip.h"

#include <sys/un.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

void read_bootstrap(ConfigReader &bootstrap, Config &out)
{
	bootstrap.scalar("management_interface", [&](const std::string &written) {
		return read_interface(written, out.management_interface);
	});
	bootstrap.scalar("data_interface", [&](const std::string &written) {
		out.dataplane.ports = {{.interface = {}, .side = NW_SIDE_BOTH}};
		return read_interface(written, out.dataplane.ports[0].interface);
	});
	read_idle_bootstrap(bootstrap);
}

void read_policy(ConfigReader &policy, PolicyConfig &out)
{
	policy.scalar("default", [&](const std::string &written) -> Result<> {
		if (written != "allow" && written != "deny")
			return refuse(text('\'', written, "' is not allow or deny"));
		out.default_allow = written == "allow";
		return {};
	});
	policy.scalars("internal_cidr", 64, [&](const std::string &written) -> Result<> {
		const auto network = parse_network(written);
		if (!network)
			return tl::unexpected(network.error());
		out.internal.push_back(*network);
		return {};
	});
	policy.string("file", out.file);
	policy.scalar("dns_binding", [&](const std::string &written) -> Result<> {
		if (written != "strict" && written != "loose")
			return refuse(text('\'', written, "' is not strict or loose"));
		out.binds_strictly = written == "strict";
		return {};
	});
}

} // namespace

Result<std::string> parse_path(const std::string &written)
{
	if (written.size() < 2 || written.front() != '/' || written.back() == '/')
		return refuse(text('\'', written, "' is not an absolute path"));
	return written;
}

void read_path(ConfigReader &paths, std::string_view key, std::string &out)
{
	paths.scalar(key, [&](const std::string &written) -> Result<> {
		auto path = parse_path(written);
		if (!path)
			return tl::unexpected(path.error());
		out = std::move(*path);
		return {};
	});
}

namespace {

void read_paths(ConfigReader &paths, PathsConfig &out)
{
	read_path(paths, "state", out.state);
	read_path(paths, "run", out.run);
	read_path(paths, "socket", out.socket);
	read_path(paths, "bpffs", out.bpffs);
}

// Such a file may be in the Runway dialect, which has neither a version nor data ports.
bool is_of_distribution(const ConfigReader &top)
{
	return top.is_section("cluster", "control_plane") || top.is_section("cluster", "data_plane") ||
	       top.is_section("cluster", "distribution");
}

void check_version(ConfigReader &top)
{
	const bool has_version = top.scalar("version", [](const std::string &written) -> Result<> {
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

} // namespace

Result<ReadConfig> read_all(std::string_view yaml, const ClusterFlags &flags, ConfigSections sections)
{
	auto top = ConfigReader::parse(yaml);
	if (!top)
		return tl::unexpected(top.error());
	Config config;
	config.flags = flags;
	config.sections = sections;
	check_version(*top);
	top->section("bootstrap", [&](ConfigReader &section) { read_bootstrap(section, config); });
	const bool one_interface = !config.dataplane.ports.empty();
	top->section("policy", [&](ConfigReader &section) { read_policy(section, config.policy); });
	config.dataplane.sizes.flow_lines_max = NW_FLOW_LINES_MAX; // also without the section
	top->section("dataplane", [&](ConfigReader &section) {
		if (one_interface && section.has("ports"))
			section.refuse("ports",
				       "conflicts with bootstrap.data_interface: use one of the two");
		read_dataplane(section, config.dataplane);
		read_idle_dataplane(section, config);
	});
	for (const NatGroup &group : config.dataplane.nat.groups)
		config.policy.nat_groups.push_back(group.name);
	read_listeners(*top, config);
	top->section("admin", [&](ConfigReader &section) { read_admin(section, config); });
	top->section("paths", [&](ConfigReader &section) { read_paths(section, config.paths); });
	const SettleCluster settle_cluster = read_cluster(*top, config.gossip.zone);
	const auto settle_gossip = read_gossip(*top, config);
	for (const ConfigSection *section : sections)
		section->read(*top, config);
	read_idle_sections(*top, config);
	top->section("log", [&](ConfigReader &section) {
		section.scalar("level", [&](const std::string &written) -> Result<> {
			const auto level = log::parse_level(written);
			if (!level)
				return tl::unexpected(level.error());
			config.log_level = *level;
			return {};
		});
	});
	// Errors in single keys are reported before conflicts between keys.
	if (const auto read = top->finish(); !read)
		return tl::unexpected(read.error());
	std::ranges::move(idle_warnings(top->written()), std::back_inserter(config.warnings));
	add_host_service_warnings(config);
	for (const UplinkNat &uplink : config.dataplane.uplinks)
		if (uplink.is_shared && uplink.is_default)
			config.warnings.push_back(
				text("dataplane.snat: the outside port ", uplink.interface,
				     " uses this address too, so its network must route it back: set `snat: "
				     "auto` or `snat: shared` on that port"));
	check_together(*top, config);
	if (const auto together = top->finish(); !together)
		return tl::unexpected(together.error());
	if (const auto settled = settle_cluster(config).and_then([&] { return settle_gossip(config); });
	    !settled)
		return tl::unexpected(settled.error());
	return ReadConfig{std::move(config), top->written()};
}

Result<Config> parse_config(std::string_view yaml, const ClusterFlags &flags, ConfigSections sections)
{
	return read_all(yaml, flags, sections).map([](ReadConfig &&read) { return std::move(read.config); });
}

namespace {

// Reads the file and passes its text to `parse`.
template <typename Out>
Result<Out> read_file(Files &files, const std::string &path, const ClusterFlags &flags,
		      ConfigSections sections,
		      Result<Out> (*parse)(std::string_view, const ClusterFlags &, ConfigSections))
{
	const auto yaml = files.read(path);
	if (!yaml)
		return tl::unexpected(yaml.error());
	auto out = parse(*yaml, flags, sections);
	if (!out && out.error().cause != ErrorCause::invalid_flag)
		return refuse(text(path, ": ", out.error().what));
	return out;
}

} // namespace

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
