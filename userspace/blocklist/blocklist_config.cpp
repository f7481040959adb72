// Reads and explains the section `blocks` of config.yaml.
#include "blocklist/blocklist.h"

#include "blocklist/exemptions.h"
#include "daemon/config/section.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t never_blocked_limit_count = 1024;

void read_blocks(ConfigReader &top, Config &config)
{
	auto &out = config.of<BlocklistConfig>();
	top.section("blocks", [&](ConfigReader &blocks) {
		blocks.scalars("never", never_blocked_limit_count, [&](const std::string &written) {
			return parse_network(written).map(
				[&](const Network &network) { out.never_blocked.push_back(network); });
		});
	});
}

void explain_blocks(ConfigPage &page, const Config &config)
{
	page.line("blocks.never", yaml_scalars(config.of<BlocklistConfig>().never_blocked, format_network));
}

} // namespace

const ConfigSection Blocklist::config_section{read_blocks, explain_blocks};

} // namespace neuwerk::daemon
