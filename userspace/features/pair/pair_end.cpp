// Turns a node of a pair into a single gateway, which either keeps the floating addresses or gives them up.
#include "features/pair/pair_setup.h"

#include "base/text.h"
#include "controller/host/host.h"
#include "features/pair/floating_layout.h"
#include "features/pair/keepalived_config.h"
#include "features/pair/pair_config.h"
#include "features/pair/planned_files.h"

#include <re2/re2.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// neuwerkd keeps SNAT addresses on their ports. All other addresses belong to the network configuration.
Result<> check_kept_addresses(const Config &config, const Facts &ports)
{
	const std::vector<Address> external = configured_external_addresses(config.dataplane);
	std::string commands;
	for (const FloatingAddress &floating : floating_addresses(config, ports)) {
		const std::vector<PortAddress> own = permanent_addresses(ports[floating.port]);
		const auto network = std::ranges::find_if(own, [&](const PortAddress &each) {
			return each.network().contains(floating.address);
		});
		if (network != own.end() && floating.address.is_ipv4() &&
		    std::ranges::count(external, floating.address) == 0 &&
		    std::ranges::count(own, floating.address, &PortAddress::address) == 0)
			commands += text("\n  ip address add ", format_address(floating.address), '/',
					 int{network->length}, " dev ", ports[floating.port].interface);
	}
	if (commands.empty())
		return {};
	return fail(
		ErrorKind::conflict,
		"use --leave if the other node remains. If this one does, run these commands, add the same "
		"addresses to its network configuration, and repeat `pair end`:" +
			commands);
}

// Returns the addresses that keepalived removes and nothing puts back. Linux holds an IPv6 address only once,
// so it cannot be added beforehand.
std::string ipv6_advice(const Config &config, const Facts &ports)
{
	std::string advice;
	for (const FloatingAddress &floating : floating_addresses(config, ports))
		if (!floating.address.is_ipv4())
			advice += text("Then add ", format_address(floating.address),
				       " to the network configuration of ", ports[floating.port].interface,
				       '\n');
	return advice;
}

// The section has implied the SNAT address. The caller checks the result.
std::string with_static_snat(std::string yaml, const Address &address)
{
	if (!RE2::Replace(&yaml, R"re((?m)^( +"?snat"?: *|.*[{,] *"snat": *)"?auto"?)re",
			  "\\1" + format_address(address)))
		RE2::Replace(&yaml, R"((?m)^dataplane:.*\n(?:\s*#.*\n|\s*\n)*( +))",
			     text("\\0snat: ", format_address(address), "\n\\1"));
	return yaml;
}

Result<std::string> single_gateway_config(const std::string &yaml, const Config &pair, bool is_leaving,
					  ConfigSections sections)
{
	std::string single = replace_pair_section(yaml, "");
	auto config = parse_config(single, {}, sections);
	const std::vector<Address> &snat = pair.dataplane.snat_addresses;
	if (config && !is_leaving && config->dataplane.snat_addresses != snat) {
		single = with_static_snat(single, snat.front());
		config = parse_config(single, {}, sections);
		if (!config || config->dataplane.snat_addresses != snat ||
		    configured_external_addresses(config->dataplane) !=
			    configured_external_addresses(pair.dataplane))
			return refuse(text("set dataplane.snat to ", format_address(snat.front()), " first"));
	}
	if (!config || config->of<PairConfig>().node != 0)
		return refuse(
			config ? "config.yaml is not block-style YAML: remove the section `pair` yourself"
			       : "without the section `pair`, " + config.error().what);
	if (const auto kept = configured_external_addresses(config->dataplane); is_leaving && !kept.empty())
		return refuse(text("this node would keep ", format_address(kept.front()),
				   ": remove it from the section `dataplane` first"));
	return single;
}

Result<std::vector<PlannedFile>> plan_end(Files &files, const std::string &config_path, const Config &config,
					  const Facts &ports, const PairSetup &options,
					  ConfigSections sections)
{
	if (config.of<PairConfig>().node == 0)
		return fail(ErrorKind::conflict, "this node is in no pair");
	NW_TRY(options.is_leaving ? Result<>() : check_kept_addresses(config, ports));
	std::vector<PlannedFile> plan;
	if (files.read(options.keepalived_path).value_or("").starts_with(keepalived_heading))
		plan.push_back({options.keepalived_path, std::string(keepalived_heading)});
	return read_saved_text(files, config_path)
		.and_then([&](const std::string &yaml) {
			return single_gateway_config(yaml, config, options.is_leaving, sections);
		})
		.transform([&](const std::string &yaml) {
			plan.push_back({config_path, yaml});
			return plan;
		});
}

} // namespace

Result<std::string> end_pair(Files &files, const std::string &config_path, const PairSetup &options,
			     ConfigSections sections)
{
	const auto config = read_config(files, config_path, {}, sections);
	const auto ports = config.and_then([](const Config &read) { return facts_of(read.dataplane); });
	const auto plan = ports.and_then([&](const Facts &read) {
		return plan_end(files, config_path, *config, read, options, sections);
	});
	if (!plan)
		return fail(plan.error().kind, "nothing was changed: " + plan.error().what);
	return write_files(files, *plan).transform([&](const std::string &report) {
		for (const std::string &path : {maintenance_path(*config), common_policy_path(*config)})
			(void)files.remove(path);
		return text(report, "This node keeps its policy and accounts.\n",
			    "Next: systemctl disable --now keepalived && systemctl restart neuwerkd\n",
			    options.is_leaving ? "" : ipv6_advice(*config, *ports));
	});
}

} // namespace neuwerk::daemon
