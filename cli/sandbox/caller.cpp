// Reads sudo's variables, and changes the credentials of the process.
#include "sandbox/caller.h"

#include "base/address.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <filesystem>

namespace neuwerk::cli {

namespace {

std::vector<int> inherited_descriptors()
{
	std::vector<int> found;
	std::error_code unused;
	for (const auto &entry : std::filesystem::directory_iterator("/proc/self/fd", unused))
		if (const auto number = parse_number(entry.path().filename().string(), INT32_MAX);
		    number && fcntl(static_cast<int>(*number), F_GETFD) == 0)
			found.push_back(static_cast<int>(*number));
	return found;
}

} // namespace

Result<Caller> Caller::find(const World &world)
{
	if (geteuid() != 0)
		return fail(ErrorKind::forbidden, "run needs root to create its appliance: use sudo");
	const auto uid = parse_number(world.variable("SUDO_UID").value_or("0"), UINT32_MAX - 1),
		   gid = parse_number(world.variable("SUDO_GID").value_or("0"), UINT32_MAX - 1);
	if (!uid || !gid)
		return fail(ErrorKind::invalid_argument, "SUDO_UID or SUDO_GID is not a number");
	Caller caller{static_cast<uid_t>(*uid), static_cast<gid_t>(*gid), "", "", inherited_descriptors()};
	if (caller.uid == 0)
		return caller;
	if (const passwd *account = getpwuid(caller.uid)) { // NOLINT(concurrency-mt-unsafe): one thread
		caller.name = account->pw_name;
		caller.home = account->pw_dir;
	}
	const int result =
		caller.name.empty() ? setgroups(0, nullptr) : initgroups(caller.name.c_str(), caller.gid);
	return call_result(result, "set", "the user's groups").map([&] { return caller; });
}

Result<> Caller::with_file_access(const Step &work) const
{
	setfsgid(gid);
	setfsuid(uid);
	Result<> done = work();
	setfsuid(geteuid());
	setfsgid(getegid());
	return done;
}

Result<> Caller::become() const
{
	// libcurl's connection to the API lacks close-on-exec.
	if (close_range(0, ~0U, CLOSE_RANGE_CLOEXEC) != 0)
		return call_result(-1, "close", "the descriptors");
	for (const int each : descriptors)
		fcntl(each, F_SETFD, 0);
	for (unsigned long capability = 0; prctl(PR_CAPBSET_READ, capability) >= 0; capability++)
		if (prctl(PR_CAPBSET_DROP, capability) != 0)
			return call_result(-1, "drop", "the capabilities");
	__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
	std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> none{};
	if (setresgid(gid, gid, gid) != 0 || setresuid(uid, uid, uid) != 0 ||
	    syscall(SYS_capset, &header, none.data()) != 0 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) != 0)
		return call_result(-1, "change to", "the calling user");
	if (!name.empty()) { // sudo has set them for root.
		set_variable("HOME", home);
		set_variable("USER", name);
		set_variable("LOGNAME", name);
	}
	return {};
}

} // namespace neuwerk::cli
