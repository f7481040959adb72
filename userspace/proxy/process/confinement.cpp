// Changes the user, and checks that the kernel has cleared the capabilities.
#include "proxy/process/confinement.h"

#include "base/files.h"
#include "base/text.h"

#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>

namespace neuwerk::proxy {

namespace {

constexpr uid_t nobody_id = 65534;

bool has_capabilities_beyond(std::optional<unsigned> kept)
{
	__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
	std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
	return syscall(SYS_capget, &header, sets.data()) != 0 ||
	       (sets[0].permitted & ~(kept ? 1U << *kept : 0)) != 0 || sets[1].permitted != 0;
}

// A capability that the process never had is not kept.
void keep_only(unsigned capability)
{
	__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
	std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{
		{{1U << capability, 1U << capability, 0}}};
	if (syscall(SYS_capset, &header, sets.data()) != 0) {
		sets = {};
		syscall(SYS_capset, &header, sets.data());
	}
}

} // namespace

Result<> prepare_confinement()
{
	if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		setrlimit(RLIMIT_NOFILE, &files);
	}
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
		return std::unexpected(system_error("set", "no_new_privs", errno));
	return {};
}

Result<> leave_root(std::optional<unsigned> kept)
{
	std::array<char, 4096> buffer{};
	passwd entry{}, *user = nullptr;
	getpwnam_r("neuwerk-proxy", &entry, buffer.data(), buffer.size(), &user);
	const uid_t uid = user ? user->pw_uid : nobody_id;
	const gid_t gid = user ? user->pw_gid : nobody_id;
	prctl(PR_SET_KEEPCAPS, kept ? 1 : 0, 0, 0, 0);
	if (setgroups(0, nullptr) != 0 || setresgid(gid, gid, gid) != 0 || setresuid(uid, uid, uid) != 0)
		return fail(ErrorKind::forbidden, text(system_error("change to user", text(uid), errno).what,
						       ": it needs CAP_SETUID and CAP_SETGID"));
	if (kept)
		keep_only(*kept);
	if (has_capabilities_beyond(kept) || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) != 0)
		return fail(ErrorKind::forbidden, text("user ", uid, " still has capabilities"));
	return {};
}

} // namespace neuwerk::proxy
