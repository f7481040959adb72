// Reads sudo's variables, and changes the credentials of the process.
#include "sandbox/caller.h"

#include "base/address.h"
#include "base/text.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <filesystem>

namespace neuwerk::cli {

namespace {

using Capabilities = std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3>;

constexpr std::uint32_t root_job_capabilities = 1U << CAP_CHOWN | 1U << CAP_DAC_OVERRIDE | 1U << CAP_FOWNER |
						1U << CAP_FSETID | 1U << CAP_KILL | 1U << CAP_SETGID |
						1U << CAP_SETUID | 1U << CAP_SETFCAP | 1U << CAP_AUDIT_WRITE;
// Linux refuses to run a program with a file capability outside the bounding set, such as Debian's ping. The
// program still gains none of these, because of no_new_privs.
constexpr std::uint32_t file_capabilities = 1U << CAP_NET_RAW | 1U << CAP_NET_BIND_SERVICE;
constexpr int link_limit_count = 40;

Result<> check_capabilities()
{
	__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
	Capabilities own{};
	if (syscall(SYS_capget, &header, own.data()) != 0)
		return call_result(-1, "read", "the capabilities");
	std::string missing;
	for (const auto &[number, name] :
	     {std::pair(CAP_SYS_ADMIN, "CAP_SYS_ADMIN"), std::pair(CAP_NET_ADMIN, "CAP_NET_ADMIN"),
	      std::pair(CAP_NET_RAW, "CAP_NET_RAW"), std::pair(CAP_SETPCAP, "CAP_SETPCAP")})
		if ((own[0].effective & 1U << number) == 0)
			missing += text(missing.empty() ? "" : ", ", name);
	if (missing.empty())
		return {};
	return fail(ErrorKind::forbidden, text("run lacks ", missing, ": a container must be privileged"));
}

Result<> change_identity(uid_t uid, gid_t gid, std::uint32_t capabilities)
{
	__user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
	Capabilities kept{{{capabilities, capabilities, 0}}};
	if (setresgid(gid, gid, gid) != 0 || setresuid(uid, uid, uid) != 0 ||
	    syscall(SYS_capset, &header, kept.data()) != 0 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) != 0)
		return call_result(-1, "change to", "the calling user");
	return {};
}

// Returns the first file or directory on the way to `path` through which `uid` could change what it names.
// A sticky directory such as /tmp protects the directories of other users in it.
std::string weak_point(const std::filesystem::path &path, uid_t uid, int link_count)
{
	std::filesystem::path reached;
	for (const std::filesystem::path &part : path) {
		reached /= part;
		struct stat file {};
		if (lstat(reached.c_str(), &file) != 0)
			return {};
		if (file.st_uid == uid)
			return reached;
		std::error_code unused;
		if (S_ISLNK(file.st_mode)) {
			const auto rest = path.lexically_relative(reached);
			const auto target = reached.parent_path() / read_symlink(reached, unused);
			return link_count == link_limit_count
				       ? reached.string()
				       : weak_point(rest == "." ? target : target / rest, uid,
						    link_count + 1);
		}
		const bool protects = (file.st_mode & S_ISVTX) != 0 && S_ISDIR(file.st_mode) &&
				      !equivalent(reached, path.parent_path(), unused);
		if (!protects && faccessat(AT_FDCWD, reached.c_str(), W_OK, AT_EACCESS) == 0)
			return reached;
	}
	return {};
}

void name_account(Variables &variables, const passwd *account)
{
	if (account == nullptr)
		return;
	variables["HOME"] = account->pw_dir;
	variables["USER"] = variables["LOGNAME"] = account->pw_name;
}

// sudo has set the variables and the groups for root.
Result<> adopt_account(Caller &caller)
{
	const passwd *account = getpwuid(caller.uid); // NOLINT(concurrency-mt-unsafe): one thread
	if (!caller.starts_root)
		name_account(caller.variables, account);
	return call_result(account == nullptr ? setgroups(0, nullptr)
					      : initgroups(account->pw_name, caller.gid),
			   "set", "the user's groups");
}

// A command that runs as root must not leave root's files in the user's home.
Result<> adopt_handover(Caller &caller, Handover handover)
{
	caller.gid = handover.gid;
	caller.variables = std::move(handover.variables);
	std::ranges::move(handover.arguments, std::back_inserter(caller.command));
	if (caller.starts_root)
		name_account(caller.variables, getpwuid(0)); // NOLINT(concurrency-mt-unsafe): one thread
	const int result = setgroups(handover.groups.size(), handover.groups.data());
	caller.handover = std::move(handover);
	return call_result(result, "set", "the user's groups");
}

// A hard limit that root cannot raise stays as sudo has set it.
void restore_limits(const Handover &handover)
{
	umask(handover.umask);
	for (std::size_t each = 0; each < handover.limits.size(); each++)
		(void)setrlimit(static_cast<__rlimit_resource>(each), &handover.limits.at(each));
}

} // namespace

Result<Caller> Caller::find(const Session &session)
{
	if (geteuid() != 0)
		return fail(ErrorKind::forbidden, "run needs root to create its appliance");
	Caller caller{.variables = own_variables(),
		      .command = session.words.all("COMMAND"),
		      .starts_root = session.words.has("--as-root")};
	clearenv(); // NOLINT(concurrency-mt-unsafe): one thread
	const auto uid = parse_number(caller.variable("SUDO_UID").value_or("0"), UINT32_MAX - 1),
		   gid = parse_number(caller.variable("SUDO_GID").value_or("0"), UINT32_MAX - 1);
	if (!uid || !gid)
		return fail(ErrorKind::invalid_argument, "SUDO_UID or SUDO_GID is not a number");
	caller.uid = static_cast<uid_t>(*uid);
	caller.gid = static_cast<gid_t>(*gid);
	if (session.words.has("--caller")) {
		auto handover = NW_TRY(take_handover(session.words.get("--caller"), caller.uid));
		NW_TRY(adopt_handover(caller, std::move(handover)));
	} else if (caller.uid != 0) {
		NW_TRY(adopt_account(caller));
	}
	NW_TRY(check_capabilities());
	caller.descriptors = inherited_descriptors();
	return caller;
}

std::optional<std::string> Caller::variable(const char *name) const
{
	const auto found = variables.find(name);
	return found == variables.end() ? std::nullopt : std::optional(found->second);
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
	if (handover)
		restore_limits(*handover);
	const std::uint32_t kept = starts_root ? root_job_capabilities : 0;
	for (unsigned long capability = 0; prctl(PR_CAPBSET_READ, capability) >= 0; capability++)
		if ((std::uint64_t{kept | file_capabilities} >> capability & 1) == 0 &&
		    prctl(PR_CAPBSET_DROP, capability) != 0)
			return call_result(-1, "drop", "the capabilities");
	if (starts_root) {
		NW_TRY(call_result(setgroups(0, nullptr), "set", "root's groups"));
		return change_identity(0, 0, kept);
	}
	return drop_privileges();
}

Result<> Caller::drop_privileges() const
{
	return change_identity(uid, gid, 0);
}

Result<> Caller::check_out_of_reach(const std::string &path) const
{
	if (uid == 0 || starts_root)
		return fail(ErrorKind::forbidden, "the command runs as root, so it could change " + path);
	return with_file_access([&]() -> Result<> {
		std::error_code unused;
		const std::string weak = weak_point(std::filesystem::absolute(path, unused), uid, 0);
		if (weak.empty() && !unused)
			return {};
		return fail(ErrorKind::forbidden,
			    text("the command could change ", path, ", because its user owns or can write ",
				 weak, ": keep the file where only root can write"));
	});
}

} // namespace neuwerk::cli
