// Makes the system calls for mount and PID namespaces.
#include "sandbox/namespaces.h"

#include "base/files.h"
#include "base/text.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstring>

namespace neuwerk::cli {

namespace {

// Ignoring SIGCHLD reaps the orphans. The pipe closes when the parent ends.
[[noreturn]] void run_init(int pipe)
{
	dup2(pipe, STDIN_FILENO);
	close_range(STDOUT_FILENO, ~0U, 0);
	(void)std::signal(SIGCHLD, SIG_IGN);
	for (char byte = 0; read(STDIN_FILENO, &byte, 1) != 0;)
		continue;
	_exit(0);
}

} // namespace

Result<> call_result(long result, std::string_view what, std::string_view object)
{
	return result < 0 ? std::unexpected(system_error(what, object, errno)) : Result<>();
}

Result<> mount_empty(const char *type, const std::string &directory, const char *options)
{
	return call_result(mount(type, directory.c_str(), type, MS_NOSUID | MS_NODEV | MS_NOEXEC, options),
			   "mount", directory);
}

Result<> cover_file(const std::string &target, const std::string &source)
{
	const Fd copy(open_tree(AT_FDCWD, source.c_str(), OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC));
	return call_result(
		copy ? move_mount(copy.get(), "", AT_FDCWD, target.c_str(), MOVE_MOUNT_F_EMPTY_PATH) : -1,
		"mount", target);
}

void set_variable(const std::string &name, const std::string &value)
{
	setenv(name.c_str(), value.c_str(), 1); // NOLINT(concurrency-mt-unsafe)
}

void execute(std::vector<std::string> words)
{
	std::vector<char *> arguments(words.size() + 1);
	std::ranges::transform(words, arguments.begin(), [](std::string &word) { return word.data(); });
	execvp(arguments.front(), arguments.data());
	const int error = errno;
	std::fprintf(stderr, "neuwerkctl: %s\n", system_error("run", words.front(), error).what.c_str());
	_exit(error == ENOENT ? exit_no_program : exit_not_executable);
}

Result<> start_helper(std::vector<int> kept, const std::function<void()> &body, bool stays_in_group)
{
	const pid_t parent = getpid(), child = fork();
	if (child != 0)
		return call_result(child, "start", "a process");
	std::ranges::sort(kept);
	unsigned first = 0;
	for (const int each : kept) {
		if (static_cast<unsigned>(each) > first)
			close_range(first, static_cast<unsigned>(each) - 1, 0);
		first = static_cast<unsigned>(each) + 1;
	}
	close_range(first, ~0U, 0);
	if (!stays_in_group)
		setsid();
	if (prctl(PR_SET_PDEATHSIG, static_cast<unsigned long>(SIGKILL)) == 0 && getppid() == parent)
		body();
	_exit(0);
}

// Init ends only when the other children have been reaped.
PidNamespace::~PidNamespace()
{
	init_pipe_.reset();
	for (const std::size_t kept = awaits_end_ ? 0 : 1; children_.size() > kept; children_.pop_back())
		waitpid(children_.back(), nullptr, 0);
}

Result<pid_t> PidNamespace::fork_inside()
{
	const Fd own(open("/proc/self/ns/pid", O_RDONLY | O_CLOEXEC));
	if (!own || (namespace_ ? setns(namespace_.get(), CLONE_NEWPID) : unshare(CLONE_NEWPID)) != 0)
		return std::unexpected(system_error("enter", "a PID namespace", errno));
	const pid_t child = fork();
	if (child == 0)
		return child;
	if (child > 0) {
		children_.push_back(child);
		namespace_ = Fd(open("/proc/self/ns/pid_for_children", O_RDONLY | O_CLOEXEC));
	}
	if (setns(own.get(), CLONE_NEWPID) != 0 || child < 0 || !namespace_)
		return std::unexpected(system_error("start", "a process", errno));
	return child;
}

Result<> PidNamespace::start_init()
{
	std::array<int, 2> ends{};
	if (pipe2(ends.data(), O_CLOEXEC) != 0)
		return call_result(-1, "create", "a pipe");
	const Fd reader(ends[0]);
	init_pipe_ = Fd(ends[1]);
	return fork_inside().transform([&](pid_t child) {
		if (child == 0)
			run_init(reader.get());
	});
}

Result<pid_t> PidNamespace::spawn(const Step &body)
{
	auto child = (namespace_ ? Result<>() : start_init()).and_then([&] { return fork_inside(); });
	if (!child || *child != 0)
		return child;
	init_pipe_.reset();
	const auto done = [&]() -> Result<> {
		NW_TRY(call_result(unshare(CLONE_NEWNS), "create", "a mount namespace"));
		NW_TRY(mount_empty("proc", "/proc", ""));
		return body();
	}();
	if (!done)
		std::fprintf(stderr, "neuwerkctl: %s\n", done.error().what.c_str());
	_exit(done ? 0 : exit_not_prepared);
}

} // namespace neuwerk::cli
