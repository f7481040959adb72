// Executes the running program again.
#include "controller/recovery/restart_process.h"

#include "base/files.h"

#include <linux/close_range.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <string>
#include <vector>

namespace neuwerk::daemon {

namespace {

// Splits NUL-terminated strings into the pointer array that exec needs.
std::vector<char *> pointers_into(std::string &strings)
{
	std::vector<char *> pointers;
	if (!strings.empty() && strings.back() != '\0')
		strings.push_back('\0');
	for (std::size_t begin = 0; begin < strings.size(); begin = strings.find('\0', begin) + 1)
		pointers.push_back(&strings[begin]);
	pointers.push_back(nullptr);
	return pointers;
}

// Returns the program's path, which keeps its name in `ps`, or /proc/self/exe if an upgrade removed the file.
std::string own_program()
{
	std::string path(4096, '\0');
	const ssize_t bytes = readlink("/proc/self/exe", path.data(), path.size());
	path.resize(bytes > 0 ? static_cast<std::size_t>(bytes) : 0);
	return access(path.c_str(), X_OK) == 0 ? path : "/proc/self/exe";
}

} // namespace

Error restart_process()
{
	SystemFiles files;
	auto arguments = files.read("/proc/self/cmdline");
	auto environment =
		files.read("/proc/self/environ"); // the original, including variables that were unset since
	if (!arguments || !environment)
		return arguments ? environment.error() : arguments.error();
	const std::string program = own_program();
	if (close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) != 0)
		return system_error("close on exec", program, errno);
	sigset_t none;
	sigemptyset(&none);
	pthread_sigmask(SIG_SETMASK, &none, nullptr);
	execve(program.c_str(), pointers_into(*arguments).data(), pointers_into(*environment).data());
	return system_error("exec", program, errno);
}

} // namespace neuwerk::daemon
