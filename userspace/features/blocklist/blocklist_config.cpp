// Declares the section `blocks` of config.yaml.
#include "features/blocklist/blocklist.h"

#include "base/text.h"
#include "features/blocklist/exemptions.h"
#include "controller/config/section.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t never_blocked_limit_count = 1024;
constexpr std::uint8_t widest_exemption_bits = 4; // It allows 224.0.0.0/4, and warns of 2000::/3.

void warn_of_wide_exemptions(Config &config)
{
	for (const Network &network : config.of<BlocklistConfig>().never_blocked)
		if (network.length < widest_exemption_bits)
			config.warnings.push_back(
				text("blocks.never: ", format_network(network), " exempts ",
				     network.length == 0 ? "all" : "a large part of all",
				     network.address.is_ipv4() ? " IPv4" : " IPv6",
				     " addresses, so `neuwerkctl block` has no effect on them"));
}

ConfigKeys blocks_keys(Config &config)
{
	const auto warn = [&config](ConfigReader &) { warn_of_wide_exemptions(config); };
	// clang-format off
	return {
		{"blocks.never", setting::list(config.of<BlocklistConfig>().never_blocked, never_blocked_limit_count, "networks", parse_network, format_network).then(warn), "Networks that are exempt from [blocks](../secure/blocks.md). A network wider than /4 gets a warning."},
	};
	// clang-format on
}

} // namespace

const ConfigSection Blocklist::config_section{blocks_keys};

} // namespace neuwerk::daemon
