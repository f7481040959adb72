// Implements `neuwerkctl setup`, which asks for the role of each interface, shows the effects and writes
// config.yaml.
#pragma once

#include "base/files.h"
#include "controller/host/lockout.h"
#include "dataplane/nic/plan.h"

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// Holds the command-line options. The setup prompts for an interface that is empty.
struct SetupWish {
	std::string inside = {}, outside = {};
	std::string management = {}; // never asked for
	bool is_confirmed = false;
	bool may_replace = false;
	bool opens_api = false; // on the data ports on which SSH is open
};

struct Config;

struct SetupInterface {
	std::string name;
	std::vector<std::string> addresses = {}; // "10.0.0.1/24"
	bool has_default_route = false;
	std::string master = {};    // the bond or bridge that it belongs to
	bool is_ipv6_only = false;  // it has a global IPv6 address or an IPv6 route, and carries no IPv4
	bool is_unnumbered = false; // it has no IPv4 address, but an IPv4 route with an IPv6 gateway
};

struct SetupHost {
	std::vector<SetupInterface> interfaces;
	HostView view;
	std::function<std::string(std::uint64_t inode)> program_of;
	std::function<dataplane::PortReport(std::span<const dataplane::PortSpec>)> survey_ports =
		dataplane::survey_ports;
	std::function<std::vector<std::string>(const Config &)> survey_conflicts = {}; // returns warnings
};

[[nodiscard]] Result<SetupHost> read_setup_host(Files &files);

// `answers` is the terminal, or nullptr if there is none. Nothing is written without confirmation. Without a
// terminal, a missing option fails with invalid_argument.
[[nodiscard]] Result<> set_up(Files &files, const std::string &config_path, SetupWish request,
			      const SetupHost &host, std::istream *answers, std::ostream &out);

} // namespace neuwerk::daemon
