// Capabilities over libcap; libpsx makes every thread follow.
#include "dataplane/poller/privileges.h"

#include <sys/capability.h>
#include <sys/prctl.h>
#include <sys/psx_syscall.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <type_traits>

namespace neuwerk::dataplane {

namespace {

#ifdef NW_TSAN
constexpr int sanitizer_thread_count = 1; // libpsx cannot reach the background thread of ThreadSanitizer.
#else
constexpr int sanitizer_thread_count = 0;
#endif

struct FreeCapabilities {
	void operator()(cap_t capabilities) const
	{
		cap_free(capabilities);
	}
};
using Capabilities = std::unique_ptr<std::remove_pointer_t<cap_t>, FreeCapabilities>;

// The effective set of one thread, as /proc prints it; "" when it cannot be read.
std::string effective_set_of(const std::filesystem::path &thread)
{
	std::ifstream status(thread / "status");
	for (std::string line; std::getline(status, line);)
		if (line.starts_with("CapEff:"))
			return line.substr(line.find_first_not_of("\t ", 7));
	return {};
}

} // namespace

Result<> check_privileges()
{
	constexpr std::array needed = {CAP_SYS_ADMIN, CAP_NET_ADMIN, CAP_NET_RAW};
	const Capabilities mine(cap_get_proc());
	std::string missing;
	for (const cap_value_t capability : needed) {
		cap_flag_value_t is_set = CAP_CLEAR;
		if (mine && cap_get_flag(mine.get(), capability, CAP_EFFECTIVE, &is_set) == 0 &&
		    is_set == CAP_SET)
			continue;
		char *name = cap_to_name(capability);
		missing += (missing.empty() ? "" : ", ") + std::string(name ? name : "?");
		cap_free(name);
	}
	if (missing.empty())
		return {};
	return fail(ErrorKind::forbidden, "privilege missing: " + missing +
						  ": run as root, or from the systemd unit that grants it");
}

void raise_memory_lock_limit()
{
	const rlimit unlimited{RLIM_INFINITY, RLIM_INFINITY};
	setrlimit(RLIMIT_MEMLOCK, &unlimited);
}

Result<> drop_privileges(bool keeps_search)
{
	const Capabilities none(cap_init());
	const cap_value_t search = CAP_DAC_READ_SEARCH;
	const std::uint64_t kept = keeps_search ? 1U << search : 0;
	for (const cap_flag_t set : {CAP_PERMITTED, CAP_EFFECTIVE})
		cap_set_flag(none.get(), set, 1, &search, keeps_search ? CAP_SET : CAP_CLEAR);
	// Both calls reach all threads: cap_set_proc through libpsx, prctl by our own hand.
	if (!none || cap_set_proc(none.get()) != 0 ||
	    psx_syscall6(SYS_prctl, PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0, 0) != 0)
		return fail(ErrorKind::internal, "cannot drop capabilities: the kernel refuses");
	int privileged_count = 0;
	for (const auto &thread : std::filesystem::directory_iterator("/proc/self/task"))
		if ((std::strtoull(effective_set_of(thread.path()).c_str(), nullptr, 16) & ~kept) != 0 &&
		    ++privileged_count > sanitizer_thread_count)
			return fail(ErrorKind::internal, "cannot drop capabilities: thread " +
								 thread.path().filename().string() +
								 " kept some");
	return {};
}

bool keep_only_network_administration()
{
	const Capabilities one(cap_init());
	const cap_value_t kept = CAP_NET_ADMIN;
	return one && cap_set_flag(one.get(), CAP_PERMITTED, 1, &kept, CAP_SET) == 0 &&
	       cap_set_flag(one.get(), CAP_EFFECTIVE, 1, &kept, CAP_SET) == 0 &&
	       cap_set_proc(one.get()) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0;
}

} // namespace neuwerk::dataplane
