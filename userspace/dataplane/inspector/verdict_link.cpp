// Implements the link over a non-blocking Unix socket.
#include "dataplane/inspector/verdict_link.h"

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>

namespace neuwerk::dataplane {

SocketLink::SocketLink(std::string path)
    : path_(std::move(path)), buffer_(verdict_message_limit_bytes, '\0'), epoll_(epoll_create1(EPOLL_CLOEXEC))
{
}

void SocketLink::connect(std::uint64_t now_ns)
{
	sockaddr_un address{.sun_family = AF_UNIX};
	if (now_ns < next_connect_ns_ || path_.size() >= sizeof address.sun_path)
		return;
	next_connect_ns_ = now_ns + reconnect_interval_ns;
	path_.copy(address.sun_path, path_.size());
	Fd fd(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	epoll_event readable{.events = EPOLLIN};
	if (fd && ::connect(fd.get(), reinterpret_cast<const sockaddr *>(&address), sizeof address) == 0 &&
	    epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, fd.get(), &readable) == 0)
		socket_ = std::move(fd);
}

void SocketLink::disconnect()
{
	socket_.reset();
	disconnect_count_++;
}

VerdictLink::Sent SocketLink::send(const TlsQuestion &question, std::uint64_t now_ns)
{
	if (!socket_)
		connect(now_ns);
	if (!socket_)
		return Sent::no_proxy;
	const std::string message = encode(question);
	if (::send(socket_.get(), message.data(), message.size(), MSG_NOSIGNAL) >= 0)
		return Sent::yes;
	if (errno == EAGAIN || errno == EINTR || errno == ENOBUFS)
		return Sent::queue_full;
	disconnect();
	return Sent::no_proxy;
}

std::optional<TlsAnswer> SocketLink::receive()
{
	if (!socket_)
		return {};
	const ssize_t bytes = recv(socket_.get(), buffer_.data(), buffer_.size(), 0);
	if (bytes < 0 && (errno == EAGAIN || errno == EINTR))
		return {};
	auto answer = decode_answer({buffer_.data(), bytes < 0 ? 0 : static_cast<std::size_t>(bytes)});
	if (!answer)
		disconnect();
	return answer;
}

} // namespace neuwerk::dataplane
