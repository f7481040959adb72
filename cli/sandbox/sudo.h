// Starts `run` again through sudo, and hands the caller's environment past sudo to that process.
//
// sudo removes variables and descriptors, and every user can read its arguments. So the unprivileged process
// stays, and sends these things over a Unix socket. It also sends its signals there. The privileged process
// ends when the socket closes.
#pragma once

#include "base/result.h"
#include "parser/command.h"

#include <sys/resource.h>
#include <sys/types.h>
#include <array>
#include <map>

namespace neuwerk::cli {

using Variables = std::map<std::string, std::string>;

// Adds NAME=VALUE, and ignores any other text.
void add_variable(Variables &variables, std::string_view entry);
[[nodiscard]] Variables own_variables();
[[nodiscard]] std::vector<int> inherited_descriptors();

// The state of the process that has called sudo.
struct Handover {
	std::vector<std::string> arguments; // of the command, without its program
	Variables variables;
	mode_t umask = 0;
	// The kernel reports the following, so the caller cannot choose them.
	gid_t gid = 0;
	std::vector<gid_t> groups;
	std::array<rlimit, RLIMIT_NLIMITS> limits = {};
};

// Runs without privileges. Returns the wait status to end with.
[[nodiscard]] Result<int> run_through_sudo(const Words &words);

// Runs as root, with the value of --caller. This process gets the caller's descriptors under their numbers.
[[nodiscard]] Result<Handover> take_handover(const std::string &socket_name, uid_t uid);

} // namespace neuwerk::cli
