// Reads and explains the section `blocks` of config.yaml.
#include "features/blocklist/blocklist.h"

#include "base/text.h"
#include "features/blocklist/exemptions.h"
#include "controller/config/section.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t never_blocked_limit_count = 1024;
constexpr std::uint8_t widest_exemption_bits = 4; // It allows 224.0.0.0/4, and warns of 2000::/3.

void read_blocks(ConfigReader &top, Config &config)
{
	auto &out = config.of<BlocklistConfig>();
	top.section("blocks", [&](ConfigReader &blocks) {
		blocks.scalars("never", never_blocked_limit_count, [&](const std::string &written) {
			return parse_network(written).map(
				[&](const Network &network) { out.never_blocked.push_back(network); });
		});
	});
	for (const Network &network : out.never_blocked)
		if (network.length < widest_exemption_bits)
			config.warnings.push_back(
				text("blocks.never: ", format_network(network), " exempts ",
				     network.length == 0 ? "all" : "a large part of all",
				     network.address.is_ipv4() ? " IPv4" : " IPv6",
				     " addresses, so `neuwerkctl block` has no effect on them"));
}

void explain_blocks(ConfigPage &page, const Config &config)
{
	page.line("blocks.never", yaml_scalars(config.of<BlocklistConfig>().never_blocked, format_network));
}

} // namespace

const ConfigSection Blocklist::config_section{read_blocks, explain_blocks};

} // namespace neuwerk::daemon
