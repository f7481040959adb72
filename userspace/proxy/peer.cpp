// Moves bytes between a socket, TLS and the buffers, with few system calls.
#include "proxy/peer.h"

#include "base/text.h"
#include "proxy/sockets.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <system_error>

namespace neuwerk::proxy {

namespace {

constexpr std::size_t uncopied_write_bytes = 8 << 10; // A larger write bypasses an empty buffer.
constexpr unsigned receives_per_call = 2;

} // namespace

Peer::Peer(Loop &loop, std::function<void()> on_ready) : loop_(loop), on_ready_(std::move(on_ready)) {}

bool Peer::adopt(Fd connected, std::unique_ptr<Flow> flow)
{
	if (socket_.open(loop_, std::move(connected), on_ready_))
		flow_ = std::move(flow);
	return is_open();
}

OpenConnection Peer::release()
{
	return {socket_.release(), std::move(flow_)};
}

Result<> Peer::connect(Hop hop, const Egress &egress, const Settings &settings, Flows &flows,
		       std::unique_ptr<Flow> flow)
{
	Result<Fd> fd = start_connect(hop.endpoint, egress, settings, [&](std::uint16_t port) {
		return flows.uses_port({egress.source.value_or(Address()), port}, hop.endpoint);
	});
	if (!fd)
		return std::unexpected(fd.error());
	if (!adopt(std::move(*fd), std::move(flow)))
		return fail(ErrorKind::resource_exhausted, "epoll takes no further socket");
	parent_ = std::move(hop.parent);
	if (flow_)
		flow_->start(socket_.fd());
	is_connecting_ = true;
	socket_.wait(Socket::writing);
	return {};
}

Result<bool> Peer::poll_connect()
{
	if (!is_connecting_ || socket_.waits(Socket::writing))
		return !is_connecting_;
	int error = 0;
	socklen_t size = sizeof error;
	getsockopt(socket_.fd(), SOL_SOCKET, SO_ERROR, &error, &size);
	// The server may have answered and closed already.
	if (error == ECONNRESET || error == EPIPE)
		is_broken_ = true;
	else if (error != 0)
		return fail(ErrorKind::unavailable,
			    text(parent_ ? "connect to the parent proxy: " : "connect: ",
				 std::generic_category().message(error)));
	if (Result<bool> is_done = parent_ ? parent_->advance(socket_) : true; !is_done || !*is_done)
		return is_done;
	parent_.reset();
	is_connecting_ = false;
	return true;
}

void Peer::start_tls(std::unique_ptr<TlsStream> stream, std::string_view received)
{
	tls_ = std::move(stream);
	received_.append(received);
}

TlsStream::Progress Peer::handshake()
{
	receives_left_ = receives_per_call;
	const TlsStream::Progress progress = tls_->handshake();
	return progress == TlsStream::Progress::waits && tcp_end_ ? TlsStream::Progress::closed : progress;
}

// A short read has emptied the socket, so it waits without asking again.
std::size_t Peer::receive(std::span<char> space)
{
	if (tcp_end_ || socket_.waits(Socket::reading))
		return 0;
	const ssize_t count = recv(socket_.fd(), space.data(), space.size(), MSG_DONTWAIT);
	if (count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR))
		tcp_end_ = count == 0 && !is_broken_ ? End::clean : End::reset;
	else if (count < std::ssize(space))
		socket_.wait(Socket::reading);
	return static_cast<std::size_t>(std::max<ssize_t>(count, 0));
}

std::size_t Peer::read_wire(std::span<char> space)
{
	if (!received_.empty()) {
		const std::size_t count = received_.view().copy(space.data(), space.size());
		received_.consume(count);
		received_.trim();
		return count;
	}
	if (receives_left_ == 0) {
		socket_.wait(Socket::reading);
		return 0;
	}
	receives_left_--;
	return receive(space);
}

Peer::Received Peer::read(std::span<char> space)
{
	if (!is_open() || is_connecting_ || has_ended_ || (tls_ && !tls_->is_established()))
		return {};
	std::optional<End> end;
	if (!tls_) {
		space = space.first(receive(space));
		end = tcp_end_;
	} else if (socket_.waits(Socket::reading) && !tls_->has_unread_records()) {
		return {};
	} else {
		receives_left_ = receives_per_call;
		const TlsStream::Progress progress = tls_->read(space);
		if (progress == TlsStream::Progress::closed)
			end = End::clean;
		else if (progress == TlsStream::Progress::failed)
			end = End::reset;
		else if (progress == TlsStream::Progress::waits && tcp_end_)
			end = tcp_end_ == End::clean ? End::cut : End::reset;
	}
	has_ended_ = end.has_value();
	return {{space.data(), space.size()}, end};
}

std::size_t Peer::send(std::string_view bytes)
{
	if (!is_open() || is_connecting_ || socket_.waits(Socket::writing))
		return 0;
	const ssize_t count = ::send(socket_.fd(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
	if (count < 0 && errno != EAGAIN && errno != EINTR) {
		is_broken_ = true;
		return bytes.size();
	}
	if (count < std::ssize(bytes))
		socket_.wait(Socket::writing);
	return static_cast<std::size_t>(std::max<ssize_t>(count, 0));
}

void Peer::write_wire(std::string_view bytes)
{
	if (!is_broken_ && !has_sent_fin_)
		unsent_.append(bytes);
}

void Peer::write(std::string_view bytes)
{
	if (is_broken_ || is_shut_)
		return;
	const bool is_large = bytes.size() >= uncopied_write_bytes;
	if (tls_ && is_large && plain_.empty())
		tls_->write(bytes);
	else if (tls_)
		plain_.append(bytes);
	else
		unsent_.append(bytes.substr(is_large && unsent_.empty() ? send(bytes) : 0));
}

void Peer::encrypt()
{
	if (plain_.empty())
		return;
	tls_->write(plain_.view());
	plain_.clear();
}

void Peer::shut(End end)
{
	if (std::exchange(is_shut_, true) || !tls_)
		return;
	encrypt();
	if (end == End::clean)
		tls_->write_close_notify();
}

bool Peer::flush()
{
	encrypt();
	const std::size_t count = unsent_.empty() ? 0 : send(unsent_.view());
	unsent_.consume(count);
	if (is_shut_ && unsent_.empty() && is_open() && !is_connecting_ &&
	    !std::exchange(has_sent_fin_, true)) {
		shutdown(socket_.fd(), SHUT_WR);
		return true;
	}
	return count != 0;
}

bool Peer::has_left_kernel() const
{
	int count = 0;
	return queued_bytes() == 0 &&
	       (is_broken_ || ioctl(socket_.fd(), SIOCOUTQNSD, &count) != 0 || count == 0);
}

void Peer::close(bool is_orderly)
{
	if (is_orderly && is_open())
		allow_orderly_close(socket_.fd());
	if (flow_) {
		flow_->is_orderly = is_orderly && tcp_end_ != End::reset;
		flow_.reset();
	}
	socket_.close();
	parent_.reset();
	tls_.reset();
	received_ = {};
	plain_ = {};
	unsent_ = {};
	tcp_end_.reset();
	is_connecting_ = has_ended_ = is_broken_ = is_shut_ = has_sent_fin_ = false;
}

void Peer::trim()
{
	plain_.trim();
	unsent_.trim();
}

} // namespace neuwerk::proxy
