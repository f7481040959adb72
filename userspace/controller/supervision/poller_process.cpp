// Spawns, signals and reaps the poller process.
#include "controller/supervision/poller_process.h"

#include "base/fd.h"
#include "base/files.h"
#include "base/helper/helper.h"
#include "base/text.h"
#include "controller/supervision/program_files.h"
#include "controller/supervision/spawn.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

namespace neuwerk::daemon {

PollerProcess poller_of(const Config &config)
{
	const std::string program = program_path(config.dataplane.poller_binary, "neuwerk-dataplane");
	std::vector<std::string> command{program,
					 "--bpffs",
					 config.paths.bpffs,
					 "--run",
					 config.paths.run,
					 "--log-level",
					 std::string(log::name(config.log_level))};
	for (const dataplane::PortSpec &port : config.dataplane.ports)
		command.insert(command.end(), {"--interface", port.interface});
	return {std::move(command), config.paths.run + "/dataplane.lock", poller_socket_of(config)};
}

PollerProcess::PollerProcess(std::vector<std::string> command, std::string lock, std::string socket,
			     helper::StartProgram start)
    : command_(std::move(command)), lock_(std::move(lock)), socket_(std::move(socket)),
      start_(std::move(start))
{
}

void PollerProcess::launch_standby()
{
	if (helper::is_connected())
		return (void)helper::call(helper::StartStandby{});
	std::vector<std::string> command = command_;
	command.emplace_back("--standby");
	standby_ = spawn(std::move(command)).value_or(0);
}

int PollerProcess::standby_state() const
{
	siginfo_t state{};
	if (waitid(P_PID, static_cast<id_t>(standby_), &state, WEXITED | WSTOPPED | WNOHANG | WNOWAIT) != 0)
		return CLD_EXITED;
	return state.si_code;
}

bool PollerProcess::is_standby_starting() const
{
	if (helper::is_connected())
		return helper::call(helper::IsStandbyStarting{}).value_or(false);
	return standby_ != 0 && standby_state() == 0;
}

Result<pid_t> PollerProcess::launch()
{
	if (helper::is_connected())
		return helper::call(start_);
	if (standby_ == 0)
		return spawn(command_);
	const bool is_ready = standby_state() == CLD_STOPPED;
	const pid_t pid = std::exchange(standby_, 0);
	kill(pid, is_ready ? SIGCONT : SIGKILL);
	if (is_ready)
		return pid;
	waitpid(pid, nullptr, 0);
	return spawn(command_);
}

std::optional<std::string> PollerProcess::reap(pid_t pid)
{
	if (helper::is_connected()) { // The supervisor asks often, so the helper is woken only at the end.
		const Fd process(static_cast<int>(syscall(SYS_pidfd_open, pid, 0)));
		if (pollfd end{process.get(), POLLIN, 0}; process && poll(&end, 1, 0) == 0)
			return std::nullopt;
		return helper::call(helper::ReapProgram{pid}).value_or(std::nullopt);
	}
	int status = 0;
	if (waitpid(pid, &status, WNOHANG) == 0)
		return std::nullopt;
	if (WIFSIGNALED(status))
		return text("signal ", WTERMSIG(status));
	return text("exit code ", WEXITSTATUS(status));
}

void PollerProcess::signal(pid_t pid, int number)
{
	if (helper::is_connected())
		(void)helper::call(helper::StopProgram{start_.program, pid, number == SIGKILL});
	else
		kill(pid, number);
}

bool PollerProcess::lock_is_held()
{
	const Fd file(open(lock_.c_str(), O_RDONLY | O_CLOEXEC));
	return file && flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

std::optional<pid_t> PollerProcess::holder()
{
	// While the lock is held, the process that listens on the socket is the poller. The kernel reports
	// its pid.
	const Fd connection(socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	sockaddr_un address{};
	address.sun_family = AF_UNIX;
	if (!connection || socket_.size() >= sizeof(address.sun_path))
		return std::nullopt;
	std::memcpy(address.sun_path, socket_.c_str(), socket_.size() + 1);
	ucred peer{};
	socklen_t bytes = sizeof(peer);
	if (!lock_is_held() ||
	    connect(connection.get(), reinterpret_cast<const sockaddr *>(&address), sizeof(address)) != 0 ||
	    getsockopt(connection.get(), SOL_SOCKET, SO_PEERCRED, &peer, &bytes) != 0 || peer.pid <= 0)
		return std::nullopt;
	return peer.pid;
}

} // namespace neuwerk::daemon
