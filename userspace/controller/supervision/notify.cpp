// Reads systemd's variables with libsystemd and sends the notifications directly. sd_notify(3) blocks on a
// full queue, and needs NOTIFY_SOCKET to stay in the environment that children inherit.
#include "controller/supervision/notify.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <utility>

namespace neuwerk::daemon {

namespace {

std::string take_variable(const char *name)
{
	const char *value = std::getenv(name); // NOLINT(concurrency-mt-unsafe)
	std::string taken = value ? value : "";
	unsetenv(name); // NOLINT(concurrency-mt-unsafe)
	return taken;
}

// A path, or with '@' first a name in the abstract namespace. Nothing is sent to any other kind.
std::function<void(std::string_view, const std::vector<int> &)> sender_to(const std::string &name)
{
	sockaddr_un address{};
	address.sun_family = AF_UNIX;
	if (name.size() < 2 || (name[0] != '/' && name[0] != '@') || name.size() >= sizeof(address.sun_path))
		return [](std::string_view, const std::vector<int> &) {};
	std::memcpy(address.sun_path, name.data(), name.size());
	if (name[0] == '@')
		address.sun_path[0] = '\0';
	const auto bytes = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
	const auto socket_fd = std::make_shared<Fd>(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
	return [=](std::string_view datagram, const std::vector<int> &descriptors) mutable {
		const std::size_t size = descriptors.size() * sizeof(int);
		std::vector<char> control(descriptors.empty() ? 0 : CMSG_SPACE(size));
		iovec part{const_cast<char *>(datagram.data()), datagram.size()};
		const msghdr message{&address, bytes, &part, 1, control.data(), control.size(), 0};
		if (cmsghdr *rights = CMSG_FIRSTHDR(&message)) {
			*rights = {CMSG_LEN(size), SOL_SOCKET, SCM_RIGHTS};
			std::memcpy(CMSG_DATA(rights), descriptors.data(), size);
		}
		(void)sendmsg(socket_fd->get(), &message, MSG_NOSIGNAL | MSG_DONTWAIT);
	};
}

} // namespace

Notify Notify::from_environment()
{
	constexpr int unset_environment = 1;
	const std::string name = take_variable("NOTIFY_SOCKET");
	std::optional<Duration> watchdog;
	if (std::uint64_t period_us = 0; sd_watchdog_enabled(unset_environment, &period_us) > 0)
		watchdog = std::chrono::microseconds(period_us);
	std::vector<Fd> sockets;
	for (int i = 0, count = sd_listen_fds(unset_environment); i < count; i++)
		sockets.emplace_back(SD_LISTEN_FDS_START + i);
	return Notify(sender_to(name), watchdog, std::move(sockets));
}

Notify::Notify(const SendWith &send, std::optional<Duration> watchdog, std::vector<Fd> sockets)
    : send_([send](std::string_view datagram) { send(datagram, {}); }), send_with_(send),
      sockets_(std::move(sockets)), watchdog_(watchdog)
{
}

Notify::Notify(std::function<void(std::string_view)> send, std::optional<Duration> watchdog)
    : send_(std::move(send)), watchdog_(watchdog)
{
}

void Notify::status(std::string_view text)
{
	const std::lock_guard lock(mutex_);
	std::string line(text);
	std::ranges::replace(line, '\n', ' '); // systemd reads each line as an assignment.
	if (line == status_)
		return;
	status_ = std::move(line);
	send_("STATUS=" + status_);
}

void Notify::ready()
{
	const std::lock_guard lock(mutex_);
	if (!std::exchange(is_ready_, true))
		send_("READY=1");
}

void Notify::stopping()
{
	const std::lock_guard lock(mutex_);
	send_("STOPPING=1");
}

void Notify::extend_timeout(Duration time)
{
	const std::lock_guard lock(mutex_);
	send_("EXTEND_TIMEOUT_USEC=" + std::to_string(time / std::chrono::microseconds(1)));
}

std::vector<Fd> Notify::take_sockets()
{
	const std::lock_guard lock(mutex_);
	return std::exchange(sockets_, {});
}

void Notify::keep_sockets(const std::vector<int> &sockets)
{
	const std::lock_guard lock(mutex_);
	send_("FDSTOREREMOVE=1\nFDNAME=dns");
	if (send_with_ && !sockets.empty())
		send_with_("FDSTORE=1\nFDNAME=dns\nFDPOLL=0", sockets);
}

void Notify::alive(Instant now)
{
	const std::lock_guard lock(mutex_);
	if (!watchdog_ || now < next_alive_)
		return;
	next_alive_ = now + *watchdog_ / 3;
	send_("WATCHDOG=1");
}

} // namespace neuwerk::daemon
