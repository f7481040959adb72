// Implements the cancellable socket calls with poll(2).
#include "features/logs/outputs/sockets.h"

#include "base/files.h"
#include "base/resolver/resolver.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <thread>

namespace neuwerk::logs {

namespace {

constexpr Duration stop_check_period = std::chrono::milliseconds(100);

int start_connect(const Fd &socket, const Address &address, std::uint16_t port)
{
	if (address.is_ipv4()) {
		const sockaddr_in peer{AF_INET, htons(port), {htonl(address.to_ipv4())}};
		return connect(socket.get(), reinterpret_cast<const sockaddr *>(&peer), sizeof peer);
	}
	sockaddr_in6 peer{AF_INET6, htons(port)};
	std::memcpy(&peer.sin6_addr, address.bytes().data(), sizeof peer.sin6_addr);
	return connect(socket.get(), reinterpret_cast<const sockaddr *>(&peer), sizeof peer);
}

} // namespace

bool await_socket(const Fd &socket, short events, Duration timeout, const std::stop_token &stop)
{
	for (; timeout > Duration() && !stop.stop_requested(); timeout -= stop_check_period) {
		pollfd wanted{socket.get(), events};
		const auto slice =
			std::chrono::ceil<std::chrono::milliseconds>(std::min(timeout, stop_check_period));
		if (poll(&wanted, 1, static_cast<int>(slice.count())) > 0)
			return true;
	}
	return false;
}

int take_socket_error(const Fd &socket)
{
	int error = 0;
	socklen_t size = sizeof error;
	return getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

int send_datagram(const Fd &socket, std::string_view bytes, const std::stop_token &stop)
{
	while (send(socket.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL) < 0) {
		if (errno != EAGAIN)
			return errno;
		if (!await_socket(socket, POLLOUT, no_timeout, stop))
			return ECANCELED;
	}
	return 0;
}

Result<Fd> Dialer::connect(int type, const std::stop_token &stop)
{
	const auto addresses = NW_TRY(resolver::Resolver{.stop = stop}.addresses_of(target_.host));
	if (addresses.empty())
		return failure("resolve", ENODATA);
	address_ = addresses[attempt_count_++ % addresses.size()];
	Fd made(socket(address_.is_ipv4() ? AF_INET : AF_INET6, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (!made || (start_connect(made, address_, target_.port) != 0 && errno != EINPROGRESS))
		return failure("connect", errno);
	if (const int error =
		    await_socket(made, POLLOUT, connect_timeout, stop) ? take_socket_error(made) : ETIMEDOUT)
		return failure("connect", error);
	return made;
}

bool Dialer::has_moved(const std::stop_token &stop) const
{
	const auto addresses = resolver::Resolver{.stop = stop}.addresses_of(target_.host);
	return addresses && std::ranges::count(*addresses, address_) == 0;
}

std::unexpected<Error> Dialer::failure(std::string_view operation, int error_number) const
{
	return std::unexpected(system_error(operation, format_node_endpoint(target_), error_number));
}

Result<bool> UdpSender::open(const std::stop_token &stop)
{
	if (socket_ && clock_.now() < lookup_due_)
		return false;
	lookup_due_ = clock_.now() + lookup_period;
	if (socket_ && !dialer_.has_moved(stop))
		return false;
	socket_.reset();
	return dialer_.connect(SOCK_DGRAM, stop).transform([this](Fd &&made) {
		socket_ = std::move(made);
		sent_count_ = 0;
		return true;
	});
}

Result<> UdpSender::send(std::string_view bytes, const std::stop_token &stop)
{
	int error = send_datagram(socket_, bytes, stop);
	if (error == 0 && sent_count_++ == 0)
		(void)await_socket(socket_, 0, refusal_timeout, stop);
	if (error == 0)
		error = take_socket_error(socket_);
	if (error != 0) {
		socket_.reset();
		return dialer_.failure("send", error);
	}
	if (sent_count_ % burst_count == 0)
		std::this_thread::sleep_for(burst_pause);
	return {};
}

} // namespace neuwerk::logs
