// Finds the other software on this host that conflicts with the appliance.
#pragma once

#include "controller/supervision/run_command.h"

#include <string>
#include <vector>

namespace neuwerk::daemon {

struct Config;

// The services that clients reach through the host's input path, besides proxy.port.
struct ClientServices {
	bool has_dns, has_interception;
};

// Returns one warning with its remedy for each conflict. It runs `nft`, and finds no firewall without it.
[[nodiscard]] std::vector<std::string> survey_host_conflicts(const Config &config, ClientServices services);

// The same, and the first warning of a firewall that blocks intercepted connections.
struct HostSurvey {
	std::vector<std::string> warnings;
	std::string interception_warning;
};
[[nodiscard]] HostSurvey survey_host(const Config &config, ClientServices services);

[[nodiscard]] CommandOutput list_firewall(); // It needs CAP_NET_ADMIN, or the helper.

} // namespace neuwerk::daemon
