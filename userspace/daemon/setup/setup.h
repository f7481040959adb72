// `neuwerkctl setup`: asks which interface is which, shows what follows from it, and writes config.yaml.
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

// What the command line said; an interface that is empty is asked for.
struct SetupWish {
	std::string inside = {}, outside = {};
	std::string management = {}; // never asked for
	bool is_confirmed = false;
	bool may_replace = false;
	bool opens_api = false; // on the data ports on which SSH is open
};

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
};

[[nodiscard]] Result<SetupHost> read_setup_host(Files &files);

// `answers`: a terminal; nullptr: nobody can be asked. Nothing is written unless it is confirmed. Fails with
// invalid_argument for what the command line has to say otherwise.
[[nodiscard]] Result<> set_up(Files &files, const std::string &config_path, SetupWish wish,
			      const SetupHost &host, std::istream *answers, std::ostream &out);

} // namespace neuwerk::daemon
