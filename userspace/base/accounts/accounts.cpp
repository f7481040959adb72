// Changes users and capabilities with libcap.
#include "base/accounts/accounts.h"

#include "base/fd.h"
#include "base/files.h"
#include "base/text.h"

#include <fcntl.h>
#include <pwd.h>
#include <sys/capability.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <memory>

namespace neuwerk {

namespace {

constexpr uid_t reserved_id = 65530;
using Capabilities = std::unique_ptr<std::remove_pointer_t<cap_t>, int (*)(void *)>;
using PasswdBuffer = std::array<char, 4096>;

bool is_permitted(const Capabilities &capabilities, int capability)
{
	cap_flag_value_t flag = CAP_CLEAR;
	cap_get_flag(capabilities.get(), capability, CAP_PERMITTED, &flag);
	return flag == CAP_SET;
}

// libcap would change all threads.
void raise_search_capability()
{
	__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
	std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
	if (syscall(SYS_capget, &header, sets.data()) != 0)
		return;
	sets[0].effective |= sets[0].permitted & 1U << CAP_DAC_READ_SEARCH;
	syscall(SYS_capset, &header, sets.data());
}

} // namespace

Account daemon_account()
{
	if (geteuid() != 0)
		return {geteuid(), getegid()};
	PasswdBuffer buffer{};
	passwd entry{}, *user = nullptr;
	getpwnam_r("neuwerkd", &entry, buffer.data(), buffer.size(), &user);
	return user ? Account{user->pw_uid, user->pw_gid} : Account{reserved_id, reserved_id};
}

Account owner_of_directory(const std::string &path)
{
	struct stat status {};
	if (geteuid() != 0 || stat(path.c_str(), &status) != 0 || status.st_uid == 0)
		return {geteuid(), getegid()};
	PasswdBuffer buffer{};
	passwd entry{}, *user = nullptr;
	if (status.st_uid != reserved_id)
		getpwuid_r(status.st_uid, &entry, buffer.data(), buffer.size(), &user);
	Account owner{status.st_uid, user ? user->pw_gid : status.st_uid};
	owner.needs_search = !can_reach(owner, path);
	return owner;
}

bool can_reach(const Account &account, const std::string &directory)
{
	const ActingAs acting({account.uid, account.gid});
	return Fd(open(directory.c_str(), O_PATH | O_CLOEXEC)) || errno != EACCES;
}

Result<> check_may_leave_root()
{
	const Capabilities now(cap_get_proc(), cap_free);
	for (const int capability : {CAP_CHOWN, CAP_SETUID, CAP_SETGID})
		if (geteuid() == 0 && !is_permitted(now, capability))
			return fail(ErrorKind::forbidden, "privilege missing: the change to an unprivileged "
							  "user needs CAP_CHOWN, CAP_SETUID and CAP_SETGID");
	return {};
}

Result<> become(const Account &account, std::vector<int> kept)
{
	if (account.uid != geteuid() &&
	    (cap_setgroups(account.gid, 0, nullptr) != 0 || cap_setuid(account.uid) != 0))
		return fail(ErrorKind::forbidden,
			    text(system_error("change to user", text(account.uid), errno).what,
				 ": it needs CAP_SETUID and CAP_SETGID"));
	if (account.needs_search)
		kept.push_back(CAP_DAC_READ_SEARCH);
	const Capabilities now(cap_get_proc(), cap_free), next(cap_init(), cap_free);
	std::erase_if(kept, [&](int capability) { return !is_permitted(now, capability); });
	for (const int capability : kept)
		for (const cap_flag_t set : {CAP_PERMITTED, CAP_EFFECTIVE, CAP_INHERITABLE})
			cap_set_flag(next.get(), set, 1, &capability, CAP_SET);
	if (cap_set_proc(next.get()) != 0 || cap_prctlw(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0, 0) != 0)
		return std::unexpected(system_error("drop", "the capabilities", errno));
	for (const int capability : kept)
		cap_set_ambient(capability, CAP_SET);
	return {};
}

ActingAs::ActingAs(const Account &account)
    : gid_before_(static_cast<gid_t>(setfsgid(account.gid))),
      uid_before_(static_cast<uid_t>(setfsuid(account.uid)))
{
	if (account.needs_search)
		raise_search_capability();
}

ActingAs::~ActingAs()
{
	const int error = errno;
	setfsuid(uid_before_);
	setfsgid(gid_before_);
	errno = error;
}

} // namespace neuwerk
