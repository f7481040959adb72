// Changes a process, or the file access of one thread, to an unprivileged user.
#pragma once

#include "base/result.h"

#include <linux/capability.h>
#include <sys/types.h>

#include <string>
#include <vector>

namespace neuwerk {

struct Account {
	uid_t uid = 0;
	gid_t gid = 0;
	// Its directory lies below one that it may not search, so it keeps CAP_DAC_READ_SEARCH.
	bool needs_search = false;
};

// Returns the user `neuwerkd`, or an id that Debian reserves if that user does not exist. A process that is
// not root gets its own user.
[[nodiscard]] Account daemon_account();
// Returns the user of this process if it is not root, or if the directory is missing.
[[nodiscard]] Account owner_of_directory(const std::string &path);
[[nodiscard]] bool can_reach(const Account &account, const std::string &directory);

// Fails with forbidden if this process is root, but lacks a capability that the change of user needs.
[[nodiscard]] Result<> check_may_leave_root();
// Changes the user for good, and drops all capabilities but `kept`, which also survive an exec. It reaches
// other threads only in a program that links libpsx.
[[nodiscard]] Result<> become(const Account &account, std::vector<int> kept);

// The calling thread has the file permissions of the account while this object exists. Root uses it in that
// account's directories, where any name may be a symbolic link to one of root's files.
class ActingAs {
public:
	explicit ActingAs(const Account &account);
	~ActingAs();
	ActingAs(const ActingAs &) = delete;
	ActingAs &operator=(const ActingAs &) = delete;

private:
	gid_t gid_before_;
	uid_t uid_before_;
};

} // namespace neuwerk
