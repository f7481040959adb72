// Passes data, half-closes and resets from one socket to the other.
#include "relay/stream.h"

#include <boost/asio/write.hpp>

#include <linux/sockios.h>
#include <sys/ioctl.h>

namespace neuwerk::cli::relay {

namespace {

// A server often sends an error and then resets. The other peer has this long to receive the error.
constexpr std::chrono::seconds flush_timeout{5};
constexpr std::chrono::milliseconds flush_period{5}, accept_pause{100};

void set_reset_on_close(Tcp::socket &socket, bool resets)
{
	const linger value{resets ? 1 : 0, 0};
	(void)setsockopt(socket.native_handle(), SOL_SOCKET, SO_LINGER, &value, sizeof value);
}

bool has_unsent_bytes(Tcp::socket &socket)
{
	int count = 0;
	return ioctl(socket.native_handle(), SIOCOUTQ, &count) == 0 && count > 0;
}

bool has_error(Tcp::socket &socket)
{
	int error = 0;
	socklen_t length = sizeof error;
	return getsockopt(socket.native_handle(), SOL_SOCKET, SO_ERROR, &error, &length) == 0 && error != 0;
}

} // namespace

// An error such as a full descriptor table would recur at once, so a pause follows it.
void accept_all(const std::shared_ptr<Tcp::acceptor> &listener, const std::function<void(Tcp::socket)> &take)
{
	listener->async_accept([listener, take](ErrorCode error, Tcp::socket socket) {
		if (!listener->is_open())
			return;
		if (!error) {
			take(std::move(socket));
			return accept_all(listener, take);
		}
		const auto timer =
			std::make_shared<asio::steady_timer>(listener->get_executor(), accept_pause);
		timer->async_wait([timer, listener, take](ErrorCode) { accept_all(listener, take); });
	});
}

bool is_proxy_request(std::string_view bytes)
{
	constexpr std::size_t method_limit_bytes = 8;
	const std::size_t blank = bytes.substr(0, method_limit_bytes).find(' ');
	const bool is_socks5 = bytes.size() > 2 && bytes[0] == 5 &&
			       bytes.size() == 2U + static_cast<unsigned char>(bytes[1]);
	return is_socks5 || (bytes.starts_with("CONNECT ") && bytes.contains(" HTTP/1.")) ||
	       (blank != bytes.npos && bytes.substr(blank).starts_with(" http://"));
}

Stream::Stream(Context &context, const Endpoint &named)
    : command_side(context.io), machine_side(context.io), destination(named), context_(context),
      timer_(context.io)
{
	context_.streams.insert(this);
}

Stream::~Stream()
{
	context_.streams.erase(this);
}

// If this process is killed, the server must not take a truncated upload for a whole one.
void Stream::start()
{
	set_reset_on_close(machine_side, true);
	for (Direction *direction : {&outbound_, &inbound_}) {
		set_socket_option(direction->to.native_handle(), IPPROTO_TCP, TCP_NODELAY, 1);
		direction->buffer = std::make_unique_for_overwrite<Buffer>();
		read(*direction);
	}
}

void Stream::read(Direction &direction)
{
	const auto on_read = [this, self = shared_from_this(), &direction](ErrorCode error,
									   std::size_t count) {
		if (!error)
			return write(direction, count);
		direction.has_ended = true;
		if (error == asio::error::eof && broken_ != &direction.from)
			end(direction);
		else
			fail(direction.from);
	};
	direction.from.async_read_some(asio::buffer(*direction.buffer), on_read);
}

void Stream::write(Direction &direction, std::size_t count)
{
	if (&direction == &outbound_ && std::exchange(reports_proxy, false) &&
	    is_proxy_request({direction.buffer->data(), count}))
		context_.report(Report::Kind::proxy, IPPROTO_TCP, destination);
	direction.is_writing = true;
	asio::async_write(
		direction.to, asio::buffer(*direction.buffer, count),
		[this, self = shared_from_this(), &direction](ErrorCode error, std::size_t written) {
			direction.is_writing = false;
			if (&direction == &outbound_)
				context_.sent_bytes += written;
			if (error)
				fail(direction.to);
			else
				read(direction);
		});
}

// No read notices a later reset of the half-closed socket, so this waits for its error.
void Stream::end(Direction &direction)
{
	(void)shutdown(direction.to.native_handle(), SHUT_WR);
	set_reset_on_close(direction.to, false);
	if (outbound_.has_ended && inbound_.has_ended && broken_ == nullptr)
		return close();
	direction.from.async_wait(Tcp::socket::wait_error,
				  [this, self = shared_from_this(), &direction](ErrorCode) {
					  if (has_error(direction.from))
						  fail(direction.from);
				  });
}

void Stream::fail(Tcp::socket &broken)
{
	if (broken_ != nullptr || !broken.is_open())
		return;
	broken_ = &broken;
	reset_when_flushed(std::chrono::steady_clock::now() + flush_timeout);
}

void Stream::reset_when_flushed(Instant deadline)
{
	const Direction &last = broken_ == &command_side ? outbound_ : inbound_;
	if ((last.has_ended && !has_unsent_bytes(last.to)) || std::chrono::steady_clock::now() > deadline)
		return reset();
	timer_.expires_after(flush_period);
	timer_.async_wait(
		[this, self = shared_from_this(), deadline](ErrorCode) { reset_when_flushed(deadline); });
}

void Stream::reset()
{
	set_reset_on_close(command_side, true);
	set_reset_on_close(machine_side, true);
	close();
}

void Stream::close()
{
	const auto self = shared_from_this(); // `on_closed` may drop the last other reference.
	ErrorCode ignored;
	std::ignore = command_side.close(ignored);
	std::ignore = machine_side.close(ignored);
	outbound_.has_ended = inbound_.has_ended = true;
	if (const auto closed = std::exchange(on_closed, {}))
		closed();
}

} // namespace neuwerk::cli::relay
