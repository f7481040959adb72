// Reads the section log_export of config.yaml.
#pragma once

#include "controller/config/section.h"
#include "features/logs/outputs/settings.h"

namespace neuwerk::daemon {

struct LogsConfig {
	static constexpr std::size_t output_limit_count = 16;

	std::string hostname; // empty: the system's
	std::uint32_t active_timeout_s = 60;
	std::vector<logs::OutputSettings> outputs;
};

[[nodiscard]] ConfigKeys logs_keys(Config &config);
[[nodiscard]] Result<> check_logs(const Config &config);

// Returns a path, or a URL such as tls://logs.example.com:6514.
[[nodiscard]] std::string destination_of(const logs::OutputSettings &output);
[[nodiscard]] std::vector<std::string> topics_of(const logs::OutputSettings &output);

} // namespace neuwerk::daemon
