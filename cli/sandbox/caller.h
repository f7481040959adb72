// Identifies the user who has called sudo, and acts as that user.
#pragma once

#include "sandbox/namespaces.h"
#include "sandbox/sudo.h"
#include "session/session.h"

namespace neuwerk::cli {

struct Caller {
	uid_t uid = 0;
	gid_t gid = 0;
	std::vector<int> descriptors = {}; // those that the command inherits
	Variables variables = {};          // for the command
	std::vector<std::string> command = {};
	std::optional<Handover> handover = {}; // if `run` has called sudo itself
	bool starts_root = false; // The command runs as root, with the capabilities for files and users.

	// Without sudo, it is root. This process gets the user's supplementary groups, and loses its
	// variables.
	[[nodiscard]] static Result<Caller> find(const Session &session);

	[[nodiscard]] std::optional<std::string> variable(const char *name) const;

	// Runs `work` with the user's access to files.
	[[nodiscard]] Result<> with_file_access(const Step &work) const;
	// Leaves this thread with the user's ids, without capabilities, and without a way to gain any.
	[[nodiscard]] Result<> drop_privileges() const;
	// Takes the identity of the command. The next program inherits only the user's descriptors.
	[[nodiscard]] Result<> become() const;
	// Fails if the command could write the file, or put another one in its place.
	[[nodiscard]] Result<> check_out_of_reach(const std::string &path) const;
};

} // namespace neuwerk::cli
