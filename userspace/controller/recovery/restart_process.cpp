// Executes the running program again.
#include "controller/recovery/restart_process.h"

#include "base/files.h"
#include "base/helper/helper.h"
#include "base/text.h"

#include <fcntl.h>
#include <linux/close_range.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string>
#include <vector>

namespace neuwerk::daemon {

namespace {

constexpr const char *daemon_variable = "NEUWERK_RESTARTED_DAEMON",
		     *helper_variable = "NEUWERK_RESTARTED_HELPER";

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

// The path of the program may be out of this user's reach, or have another version by now.
Error execute_again(const char *variable, int socket)
{
	const std::string program = "/proc/self/exe";
	SystemFiles files;
	auto arguments = files.read("/proc/self/cmdline");
	auto environment =
		files.read("/proc/self/environ"); // the original, including variables that were unset since
	if (!arguments || !environment)
		return arguments ? environment.error() : arguments.error();
	std::string own = text(variable, '=', socket);
	std::vector<char *> variables = pointers_into(*environment);
	// The sockets that systemd has passed do not survive the exec.
	std::erase_if(variables, [&](const char *each) {
		return each && (std::string_view(each).starts_with("LISTEN_") ||
				std::string_view(each).starts_with(variable));
	});
	variables.insert(variables.begin(), own.data());
	if (close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC) != 0 || fcntl(socket, F_SETFD, 0) != 0)
		return system_error("close on exec", program, errno);
	sigset_t none;
	sigemptyset(&none);
	pthread_sigmask(SIG_SETMASK, &none, nullptr);
	execve(program.c_str(), pointers_into(*arguments).data(), variables.data());
	return system_error("exec", program, errno);
}

} // namespace

Error restart_process()
{
	(void)helper::call(
		helper::Restart{}); // It returns when the helper's exec has closed the reply socket.
	return execute_again(daemon_variable, helper::connected_socket());
}

Error restart_helper(int socket)
{
	return execute_again(helper_variable, socket);
}

std::optional<Restarted> take_restart_state()
{
	for (const char *variable : {daemon_variable, helper_variable})
		if (const char *value = secure_getenv(variable)) {
			Fd socket(static_cast<int>(std::strtol(value, nullptr, 10)));
			unsetenv(variable); // NOLINT(concurrency-mt-unsafe)
			fcntl(socket.get(), F_SETFD, FD_CLOEXEC);
			prctl(PR_SET_NAME, program_invocation_short_name);
			return Restarted{std::move(socket), variable == helper_variable};
		}
	return std::nullopt;
}

} // namespace neuwerk::daemon
