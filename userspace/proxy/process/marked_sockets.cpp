// Runs the helper, and receives its sockets over a Unix socket pair.
#include "proxy/process/marked_sockets.h"

#include "base/files.h"
#include "dataplane/routing/own_rules.h"
#include "proxy/process/confinement.h"

#include <linux/capability.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

namespace neuwerk::proxy {

namespace {

constexpr timeval reply_timeout{2, 0};

// The reply repeats the request, and carries the socket unless it has an error.
struct Exchange {
	std::uint32_t sequence, mark;
	int family, is_transparent, error;
};

struct Envelope {
	explicit Envelope(Exchange &exchange) : part{&exchange, sizeof exchange} {}

	iovec part;
	alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
	msghdr message{nullptr, 0, &part, 1, control.data(), control.size(), 0};
};

Fd marked_socket(const Exchange &request)
{
	errno = EINVAL;
	if (request.mark != 0 && request.mark - routing::first_table_mark >= routing::table_limit_count)
		return {};
	Fd fd(socket(request.family == AF_INET ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_NONBLOCK, 0));
	// IP_TRANSPARENT applies to both families.
	const bool is_prepared =
		fd && setsockopt(fd.get(), SOL_SOCKET, SO_MARK, &request.mark, sizeof request.mark) == 0 &&
		setsockopt(fd.get(), IPPROTO_IP, IP_TRANSPARENT, &request.is_transparent, sizeof(int)) == 0;
	return is_prepared ? std::move(fd) : Fd();
}

// The proxy has blocked the signals that stop it, and the helper inherits that.
[[noreturn]] void serve(const Fd &requests)
{
	prctl(PR_SET_NAME, "nw-marks");
	const int proxy = dup2(requests.get(), STDERR_FILENO + 1);
	close_range(STDERR_FILENO + 2, ~0U, 0);
	if (!leave_root(CAP_NET_RAW))
		_exit(1);
	for (Exchange exchange{};
	     TEMP_FAILURE_RETRY(recv(proxy, &exchange, sizeof exchange, 0)) == sizeof exchange;) {
		const Fd made = marked_socket(exchange);
		exchange.error = made ? 0 : errno;
		Envelope reply(exchange);
		const cmsghdr rights{CMSG_LEN(sizeof(int)), SOL_SOCKET, SCM_RIGHTS};
		const int fd = made.get();
		std::memcpy(reply.control.data(), &rights, sizeof rights);
		std::memcpy(reply.control.data() + CMSG_LEN(0), &fd, sizeof fd);
		reply.message.msg_controllen = made ? reply.control.size() : 0;
		sendmsg(proxy, &reply.message, MSG_NOSIGNAL);
	}
	_exit(0);
}

} // namespace

Result<Fd> MarkedSockets::start_helper()
{
	std::array<int, 2> ends{};
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0)
		return std::unexpected(system_error("open", "socket pair", errno));
	Fd proxy_end(ends[0]);
	const Fd helper_end(ends[1]);
	const pid_t child = fork();
	if (child < 0)
		return std::unexpected(system_error("fork", "socket helper", errno));
	if (child == 0) {
		proxy_end.reset();
		serve(helper_end);
	}
	setsockopt(proxy_end.get(), SOL_SOCKET, SO_RCVTIMEO, &reply_timeout, sizeof reply_timeout);
	return proxy_end;
}

Result<Fd> MarkedSockets::open(int family, std::uint32_t mark, bool is_transparent)
{
	const std::scoped_lock lock(mutex_);
	Exchange exchange{++sequence_, mark, family, is_transparent ? 1 : 0, 0};
	if (send(helper_.get(), &exchange, sizeof exchange, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return std::unexpected(system_error("ask", "the socket helper", errno));
	for (;;) { // A reply with an earlier sequence has come after its timeout.
		Envelope reply(exchange);
		if (TEMP_FAILURE_RETRY(recvmsg(helper_.get(), &reply.message, MSG_CMSG_CLOEXEC)) !=
		    sizeof exchange)
			return fail(ErrorKind::unavailable, "the socket helper does not answer");
		int fd = -1;
		if (reply.message.msg_controllen >= CMSG_LEN(sizeof fd))
			std::memcpy(&fd, reply.control.data() + CMSG_LEN(0), sizeof fd);
		Fd received(fd);
		if (exchange.sequence != sequence_)
			continue;
		if (received)
			return received;
		if (exchange.error == 0)
			return fail(ErrorKind::resource_exhausted, "socket: too many open files");
		return std::unexpected(system_error("open", "a socket in the helper", exchange.error));
	}
}

bool MarkedSockets::has_lost_helper() const
{
	pollfd hangup{helper_.get(), 0, 0};
	return poll(&hangup, 1, 0) > 0;
}

} // namespace neuwerk::proxy
