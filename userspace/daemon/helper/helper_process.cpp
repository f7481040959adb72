// Forks the helper, and runs the threads that take its requests.
#include "daemon/helper/helper_process.h"

#include "base/error_codes.h"
#include "base/log.h"
#include "daemon/helper/ownership.h"
#include "daemon/helper/services.h"

#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>

#include <csignal>

namespace neuwerk::daemon {

namespace {

// A takeover command, a capture, nft and support archives each occupy one for seconds.
constexpr int worker_count = 8;

[[noreturn]] void end_helper(const Error &error)
{
	log::error("the privileged helper ends: " + error.what);
	_exit(exit_failed);
}

void take_requests(HelperServices &services, int socket)
{
	for (helper::Message message; helper::receive_part(socket, message); message = {}) {
		if (message.descriptors.empty())
			continue;
		const auto request =
			helper::decode_request(message.bytes, std::span(message.descriptors).subspan(1));
		if (request)
			services.reply_to(*request, message.descriptors.front().get());
	}
}

// After a crash of neuwerkd, the previous helper may still be in a system call.
Fd await_previous_helper(const Config &config, const Account &account)
{
	const ActingAs acting(account);
	Fd lock(open((config.paths.run + "/helper.lock").c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
	TEMP_FAILURE_RETRY(flock(lock.get(), LOCK_EX));
	return lock;
}

// It exits in the middle of any request, which the next start repairs as it does after a crash.
[[noreturn]] void serve(const ConfigSource &source, const Config &config, const Account &account, int socket)
{
	prctl(PR_SET_NAME, "neuwerk-helper");
	for (const int number : {SIGHUP, SIGINT, SIGTERM, SIGPIPE}) // They are meant for the daemon.
		(void)std::signal(number, SIG_IGN);
	close_range(STDERR_FILENO + 1, static_cast<unsigned>(socket) - 1, 0);
	close_range(static_cast<unsigned>(socket) + 1, ~0U, 0);
	setgroups(0, nullptr);
	sigset_t child_ended;
	sigemptyset(&child_ended);
	sigaddset(&child_ended, SIGCHLD);
	pthread_sigmask(SIG_BLOCK, &child_ended, nullptr);
	const Fd signals(signalfd(-1, &child_ended, SFD_CLOEXEC));
	const Fd lock = await_previous_helper(config, account);
	HelperServices services(source, config, account, socket);
	for (int i = 0; i < worker_count; i++)
		std::thread(take_requests, std::ref(services), socket).detach();
	std::array<pollfd, 2> events{{{socket, POLLRDHUP, 0}, {signals.get(), POLLIN, 0}}};
	while (TEMP_FAILURE_RETRY(poll(events.data(), events.size(), -1)) > 0 && events[0].revents == 0)
		if (signalfd_siginfo ended{}; read(signals.get(), &ended, sizeof ended) > 0)
			kill(getppid(), SIGCHLD); // The daemon supervises the poller.
	_exit(exit_ok);
}

} // namespace

Result<Fd> fork_helper(const ConfigSource &source, const Config &config)
{
	const Account account = NW_TRY(hand_over_files(config, source.path));
	std::array<int, 2> ends{};
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
		return std::unexpected(system_error("create", "the socket of the helper", errno));
	Fd own(ends[0]);
	const Fd other(ends[1]);
	const pid_t child = fork();
	if (child < 0)
		return std::unexpected(system_error("start", "the helper", errno));
	if (child == 0)
		serve(source, config, account, other.get());
	// Port 53 is opened on addresses that come later. ARP probes, VRRP and the proxy's fallback need raw
	// sockets.
	NW_TRY(become(account, config.dataplane.ports.empty()
				       ? std::vector{CAP_NET_BIND_SERVICE}
				       : std::vector{CAP_NET_BIND_SERVICE, CAP_NET_RAW}));
	prctl(PR_SET_DUMPABLE, 1); // Otherwise it could not read its own files in /proc.
	return own;
}

void resume_helper(const ConfigSource &source, Fd socket)
{
	SystemFiles files;
	const auto config = read_config(files, source.path, source.flags, source.sections);
	const auto account = config.and_then(std::bind_back(hand_over_files, source.path));
	if (!account)
		end_helper(account.error());
	log::open("neuwerkd", config->log_level);
	serve(source, *config, *account, socket.get());
}

HelperProcess::HelperProcess(Fd socket) : socket_(std::move(socket))
{
	helper::connect(socket_.get());
	watcher_ = std::jthread([this](const std::stop_token &stop) {
		pollfd closed{socket_.get(), POLLRDHUP, 0};
		TEMP_FAILURE_RETRY(poll(&closed, 1, -1));
		if (stop.stop_requested())
			return;
		log::error("the privileged helper has ended; the last policy stays active");
		_exit(exit_failed);
	});
}

HelperProcess::~HelperProcess()
{
	watcher_.request_stop();
	shutdown(socket_.get(), SHUT_WR);
}

} // namespace neuwerk::daemon
