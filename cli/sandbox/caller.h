// Identifies the user who has called sudo, and acts as that user.
#pragma once

#include "sandbox/namespaces.h"
#include "session/session.h"

namespace neuwerk::cli {

struct Caller {
	uid_t uid = 0;
	gid_t gid = 0;
	std::string name, home;       // empty without sudo, or without an account
	std::vector<int> descriptors; // those that this process has inherited

	// Without sudo, it is root. This process gets the user's supplementary groups.
	[[nodiscard]] static Result<Caller> find(const World &world);

	// Runs `work` with the user's access to files.
	[[nodiscard]] Result<> with_file_access(const Step &work) const;
	// Leaves this process without capabilities, and without a way to gain any.
	// The next program inherits only the user's descriptors.
	[[nodiscard]] Result<> become() const;
};

} // namespace neuwerk::cli
