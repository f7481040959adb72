// Declares cloud.aws.report_instance and cloud.aws.data_planes.
#include "features/discovery/discovery_config.h"

namespace neuwerk::discovery {

daemon::ConfigKeys config_keys(daemon::Config &config)
{
	using namespace daemon;
	constexpr std::uint32_t poll_limit_s = 3600;
	auto &out = config.of<DataPlaneDiscovery>();
	// clang-format off
	ConfigKeys keys = join_keys({{
		{"cloud.aws.report_instance", setting::flag(out.reports_instance), "A data plane reads the id of its EC2 instance from the metadata service, and [reports it to the control plane](../cluster/discovery.md#data-planes).", {.after = "cloud.aws.metadata_endpoint"}},
	}, hidden_if(out.tag.key.empty(), join_keys({instance_tag_keys("cloud.aws.data_planes", out.tag), {
		{"cloud.aws.data_planes.poll_secs", setting::number(out.poll_s, 1, poll_limit_s), "Seconds between two listings of the data planes' instances by a control plane."},
	}}))});
	// clang-format on
	for (ConfigKey &key : keys)
		key.options.after = "cloud.aws";
	return keys;
}

} // namespace neuwerk::discovery
