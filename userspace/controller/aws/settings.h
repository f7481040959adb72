// Holds the section `cloud.aws` of config.yaml.
#pragma once

#include <string>

namespace neuwerk::daemon {
struct ConfigSection;
} // namespace neuwerk::daemon

namespace neuwerk::aws {

enum class Service { ec2, s3 };

// Where the calls of a service go. The endpoint has no slash at the end.
struct Location {
	std::string region = {};   // empty: that of the instance
	std::string endpoint = {}; // empty: the service's own in the region

	bool operator==(const Location &) const = default;
};

struct Settings {
	Location common = {}; // fills what `ec2` and `s3` leave empty
	std::string metadata_endpoint = "http://169.254.169.254";
	Location ec2 = {}, s3 = {};

	[[nodiscard]] Location of(Service service) const;
	bool operator==(const Settings &) const = default;
};

// Reads the keys into `config.of<Settings>()`. It belongs to no component. A component adds its own keys
// below `cloud.aws` in its own section, with the option `.after = "cloud.aws"` so that `config explain`
// groups them.
extern const daemon::ConfigSection config_section;

[[nodiscard]] bool is_region(const std::string &name);

} // namespace neuwerk::aws
