// Prepares the mounts of the command, and forwards signals to it.
#include "sandbox/confined_command.h"

#include "sandbox/layout.h"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <csignal>
#include <filesystem>

namespace neuwerk::cli {

namespace {

// systemd-resolved also answers on the system bus.
constexpr std::array hidden_directories{"/run/systemd/resolve", "/run/dbus", "/run/nscd", "/run/avahi-daemon",
					"/run/neuwerk"};

// Root owns the kernel's settings, and needs no capability to write them.
Result<> protect_kernel_settings()
{
	mount_attr read_only{};
	read_only.attr_set = MOUNT_ATTR_RDONLY;
	for (const char *path : {"/sys", "/proc/sys", "/proc/sysrq-trigger"})
		if (access(path, F_OK) == 0 &&
		    (mount(path, path, "", MS_BIND | MS_REC, nullptr) != 0 ||
		     mount_setattr(AT_FDCWD, path, AT_RECURSIVE, &read_only, sizeof read_only) != 0))
			return call_result(-1, "protect", path);
	return {};
}

Result<> hide_sockets()
{
	for (const char *directory : hidden_directories)
		if (std::error_code unused; std::filesystem::is_directory(directory, unused))
			NW_TRY(mount_empty("tmpfs", directory, "mode=555"));
	return mount_empty("tmpfs", sandbox::appliance_directory, "mode=555");
}

// Tells a signal to the whole process group from one to this process, which look the same. sudo relays Ctrl-C
// to the group, so the command has it already. A helper in the group gets only that kind.
class GroupSignals {
public:
	// The signals must be blocked. Without a helper, no signal counts as one to the group.
	GroupSignals()
	{
		std::array<int, 2> ends{};
		if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
			return;
		socket_ = Fd(ends[0]);
		const Fd other(ends[1]);
		constexpr timeval answer_timeout{2, 0};
		setsockopt(socket_.get(), SOL_SOCKET, SO_RCVTIMEO, &answer_timeout, sizeof answer_timeout);
		(void)start_helper(
			{other.get()}, [&] { answer(other); }, true);
	}

	// Call it once for each signal that this process gets.
	bool has(int number)
	{
		bool has_come = false;
		if (send(socket_.get(), &number, sizeof number, MSG_NOSIGNAL) <= 0 ||
		    recv(socket_.get(), &has_come, sizeof has_come, 0) <= 0)
			socket_.reset();
		return has_come;
	}

private:
	static void answer(const Fd &socket)
	{
		constexpr timespec delivery_time{
			0, 10'000'000}; // The kernel signals one member after the other.
		for (int number = 0; recv(socket.get(), &number, sizeof number, 0) > 0;) {
			sigset_t wanted{};
			sigaddset(&wanted, number);
			const bool has_come = sigtimedwait(&wanted, nullptr, &delivery_time) == number;
			(void)send(socket.get(), &has_come, sizeof has_come, MSG_NOSIGNAL);
		}
	}

	Fd socket_;
};

int forward_signals(pid_t child, const sigset_t &signals, GroupSignals &of_group,
		    const std::function<void()> &tick)
{
	const auto has_reached_child = [&](int number) {
		return number != SIGCHLD && of_group.has(number) && getpgid(child) == getpgrp();
	};
	constexpr timespec period{0, std::chrono::nanoseconds(tick_period).count()};
	int status = 0;
	while (waitpid(child, &status, WNOHANG) == 0)
		if (siginfo_t info{}; sigtimedwait(&signals, &info, &period) < 0)
			tick();
		else if (!has_reached_child(info.si_signo) && is_for_child(info.si_signo, info.si_code))
			kill(child, info.si_signo);
	return status;
}

} // namespace

sigset_t block_forwarded_signals(sigset_t &before)
{
	sigset_t signals{};
	for (const int each : forwarded_signals)
		sigaddset(&signals, each);
	sigaddset(&signals, SIGCHLD);
	pthread_sigmask(SIG_BLOCK, &signals, &before);
	return signals;
}

// The terminal signals the command itself, except for the hangup that it sends to a session leader.
bool is_for_child(int signal_number, int code)
{
	return signal_number != SIGCHLD && (code != SI_KERNEL || signal_number == SIGHUP);
}

Result<int> run_confined(const std::vector<std::string> &command, const Caller &caller, const Step &prepare,
			 const std::function<void()> &tick)
{
	sigset_t before{};
	const sigset_t signals = block_forwarded_signals(before);
	GroupSignals of_group;
	PidNamespace processes;
	const pid_t child = NW_TRY(processes.spawn([&]() -> Result<> {
		pthread_sigmask(SIG_SETMASK, &before, nullptr);
		NW_TRY(prepare());
		NW_TRY(hide_sockets());
		if (caller.uid == 0 || caller.starts_root)
			NW_TRY(protect_kernel_settings());
		NW_TRY(caller.become());
		execute(command);
	}));
	(void)std::signal(SIGPIPE, SIG_IGN); // A closed standard error must not end the command.
	(void)std::signal(SIGTTOU, SIG_IGN);
	const int status = forward_signals(child, signals, of_group, tick);
	// A shell takes the terminal, and cannot give it back to a group outside its PID namespace.
	if (tcgetpgrp(STDIN_FILENO) == child)
		tcsetpgrp(STDIN_FILENO, getpgrp());
	return status;
}

void exit_like(int wait_status)
{
	if (!WIFSIGNALED(wait_status))
		_exit(WEXITSTATUS(wait_status));
	const int number = WTERMSIG(wait_status);
	sigset_t signals{};
	sigaddset(&signals, number);
	prctl(PR_SET_DUMPABLE, 0UL);
	(void)std::signal(number, SIG_DFL);
	pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
	(void)raise(number);
	_exit(128 + number); // The first process of a container ignores its own signals.
}

} // namespace neuwerk::cli
