// Chooses the mode of the data ports and the settings that they need for it, without touching them.
#pragma once

#include "base/result.h"
#include "dataplane/corridor.h"
#include "dataplane/nic/nic.h"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace neuwerk::dataplane {

struct PortPlan {
	std::vector<NicSetting> changes = {};
	std::string problem = {};        // set if the port cannot be served
	std::string mtu_warning = {};    // set if the changes lower the MTU
	std::string native_warning = {}; // set if native mode is configured where it does harm
	bool is_multi_buffer = false;
	std::uint32_t trunk_tag = 0; // as in nw_config
};

// All ports share one mode, because a driver can redirect a frame only to a driver with native XDP.
struct Plan {
	bool is_generic = false;
	std::string reason = {};
	bool overrides_native = false; // generic, although every port has `mode: native`
	std::vector<PortPlan> ports = {};
};

// `nics` has one entry for each port. A port without one gets an empty plan.
[[nodiscard]] Plan plan_ports(std::span<const PortSpec> ports, std::span<const std::optional<Nic>> nics);

// Returns why packets cannot leave a port that has our XDP program, or an empty string.
[[nodiscard]] std::string transmit_obstacle(const Nic &nic, bool is_multi_buffer);

// The problem of a port that has the XDP program of another application.
[[nodiscard]] std::string occupied_problem(const std::string &interface, std::uint32_t program_id);

// What `setup` and `config check` say about the ports of this host.
struct PortReport {
	std::vector<std::string> problems = {}; // neuwerkd would not start
	std::vector<std::string> warnings = {};
};
[[nodiscard]] PortReport survey_ports(std::span<const PortSpec> ports);

} // namespace neuwerk::dataplane
