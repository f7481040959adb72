// Prepares the mounts of the command, and forwards signals to it.
#include "sandbox/confined_command.h"

#include "sandbox/layout.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <csignal>
#include <filesystem>
#include <fstream>

namespace neuwerk::cli {

namespace {

// systemd-resolved also answers on the system bus.
constexpr std::array hidden_directories{"/run/systemd/resolve", "/run/dbus", "/run/nscd", "/run/avahi-daemon",
					"/run/neuwerk"};
constexpr std::array forwarded_signals{SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH};

Result<> replace_resolver()
{
	std::string content = "nameserver " + sandbox::gateway_address + '\n';
	std::ifstream original(sandbox::resolver_file);
	for (std::string line; std::getline(original, line);)
		if (line.starts_with("search") || line.starts_with("domain") || line.starts_with("options"))
			content += line + '\n';
	SystemFiles files;
	const std::string path = sandbox::shared_directory + "/resolv.conf";
	return write_whole(files, path, content, 0644).and_then([&] {
		return cover_file(sandbox::resolver_file, path);
	});
}

Result<> hide_sockets()
{
	for (const char *directory : hidden_directories)
		if (std::error_code unused; std::filesystem::is_directory(directory, unused))
			if (auto hidden = mount_empty("tmpfs", directory, "mode=555"); !hidden)
				return hidden;
	return mount_empty("tmpfs", sandbox::appliance_directory, "mode=555");
}

// The terminal signals the command itself, except for the hangup that it sends to a session leader.
int forward_signals(pid_t child, const sigset_t &signals)
{
	int status = 0;
	while (waitpid(child, &status, WNOHANG) == 0)
		if (siginfo_t info{}; sigwaitinfo(&signals, &info) > 0 && info.si_signo != SIGCHLD &&
				      (info.si_code != SI_KERNEL || info.si_signo == SIGHUP))
			kill(child, info.si_signo);
	return status;
}

} // namespace

Result<int> run_confined(const std::vector<std::string> &command, const Caller &caller, const Step &prepare)
{
	sigset_t signals{}, before{};
	for (const int each : forwarded_signals)
		sigaddset(&signals, each);
	sigaddset(&signals, SIGCHLD);
	pthread_sigmask(SIG_BLOCK, &signals, &before);
	PidNamespace processes;
	const auto child = processes.spawn([&] {
		pthread_sigmask(SIG_SETMASK, &before, nullptr);
		return run_steps({prepare, replace_resolver, hide_sockets, [&] { return caller.become(); },
				  [&]() -> Result<> { execute(command); }});
	});
	return child.map([&](pid_t pid) {
		const int status = forward_signals(pid, signals);
		// A shell takes the terminal, and cannot give it back to a group outside its PID namespace.
		(void)std::signal(SIGTTOU, SIG_IGN);
		if (tcgetpgrp(STDIN_FILENO) == pid)
			tcsetpgrp(STDIN_FILENO, getpgrp());
		return status;
	});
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
