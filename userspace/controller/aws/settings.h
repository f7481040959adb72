// Holds the section `cloud.aws` of config.yaml.
#pragma once

#include <string>
#include <vector>

namespace neuwerk::daemon {
struct Config;
struct ConfigKey;
} // namespace neuwerk::daemon

namespace neuwerk::aws {

// The endpoints have no slash at the end.
struct Settings {
	std::string region = {};   // empty: that of the instance
	std::string endpoint = {}; // of every service; empty: the service's own in the region
	std::string metadata_endpoint = "http://169.254.169.254";

	bool operator==(const Settings &) const = default;
};

// Binds the keys to `config.of<Settings>()`. Exactly one ConfigSection must include them.
[[nodiscard]] std::vector<daemon::ConfigKey> config_keys(daemon::Config &config);

[[nodiscard]] bool is_region(const std::string &name);

} // namespace neuwerk::aws
