// Any bytes as config.yaml: what is refused names a key or a line, what is accepted keeps its own rules.
#include "features/blocklist/blocklist.h"
#include "controller/config/section.h"
#include "features/dns/dns_config.h"

#include <cstdint>
#include <cstdlib>

using namespace neuwerk;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *bytes, std::size_t count)
{
	static constexpr daemon::ConfigSection dns{daemon::dns_keys};
	static constexpr std::array sections{&daemon::Blocklist::config_section, &dns};
	const auto config =
		daemon::parse_config({reinterpret_cast<const char *>(bytes), count}, {}, sections);
	if (!config) {
		if (config.error().what.empty())
			std::abort(); // an operator must learn why
		return 0;
	}
	if (config->dataplane.ports.size() > NW_PORT_LIMIT)
		std::abort();
	if (!config->dataplane.ports.empty()) // a control plane or a member of a fabric needs none
		(void)daemon::outside_port(config->dataplane);
	if (config->dataplane.sizes.flow_lines & (config->dataplane.sizes.flow_lines - 1))
		std::abort(); // the table is indexed by a mask
	return 0;
}
