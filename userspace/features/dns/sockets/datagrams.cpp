// Sends and receives UDP datagrams in batches.
#include "features/dns/sockets/outlet.h"

#include "features/dns/sockets/receive_buffer.h"

#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>

#include <cstring>

namespace neuwerk::names {

namespace {

constexpr std::size_t batch_count = 64, message_bytes = 4096;
// The replies to this many queries fit the buffer that needs no privilege. Most sockets never send more.
constexpr std::size_t busy_query_count = 128;

// The arguments of recvmmsg. They are set up once, because most batches are short.
struct ReceiveBatch {
	ReceiveBatch()
	{
		for (std::size_t i = 0; i < batch_count; i++) {
			parts[i] = {buffers[i].data(), message_bytes};
			messages[i] = {{senders[i].get(), senders[i].bytes, &parts[i], 1, nullptr, 0, 0}, 0};
		}
	}
	ReceiveBatch(const ReceiveBatch &) = delete;

	std::vector<std::array<char, message_bytes>> buffers = decltype(buffers)(batch_count);
	std::array<SocketAddress, batch_count> senders;
	std::array<iovec, batch_count> parts{};
	std::array<mmsghdr, batch_count> messages{};
};

class Datagrams final : public Outlet, public std::enable_shared_from_this<Datagrams> {
public:
	Datagrams(boost::asio::io_context &io, Fd socket, Events events)
	    : socket_(io, socket.release()), events_(std::move(events))
	{
	}

	void wait()
	{
		socket_.async_wait(boost::asio::posix::descriptor_base::wait_read,
				   [self = shared_from_this()](auto error) {
					   if (!error && self->is_reading_)
						   self->read();
				   });
	}
	bool send(const Client *to, std::string_view message) override
	{
		waiting_.push_back(
			{to ? SocketAddress(to->endpoint, to->scope) : SocketAddress(), message.size()});
		bytes_ += message;
		is_connected_ = !to;
		if (is_connected_ && ++query_count_ == busy_query_count)
			enlarge_receive_buffer(socket_.native_handle(), false);
		return waiting_.size() == 1;
	}
	void flush() override;
	void stop_reading() override
	{
		is_reading_ = false;
	}
	void close() override
	{
		is_reading_ = false;
		boost::system::error_code unused;
		(void)socket_.close(unused);
	}

private:
	struct Waiting {
		SocketAddress to;
		std::size_t bytes;
	};
	void read();
	void on_error(int number);

	boost::asio::posix::stream_descriptor socket_;
	Events events_;
	bool is_reading_ = true, is_connected_ = false;
	std::size_t query_count_ = 0;
	std::vector<Waiting> waiting_;
	std::string bytes_; // the payloads of the queued datagrams
};

// Reads only one batch, so that other sockets are not starved.
void Datagrams::read()
{
	static thread_local const auto batch = std::make_unique<ReceiveBatch>();
	const int count =
		recvmmsg(socket_.native_handle(), batch->messages.data(), batch_count, MSG_DONTWAIT, nullptr);
	if (count < 0)
		on_error(errno);
	for (std::size_t i = 0; std::cmp_less(i, count); i++) {
		batch->messages[i].msg_hdr.msg_namelen =
			batch->senders[i].bytes; // The kernel has overwritten it.
		if (socket_.is_open())
			events_.on_message(batch->senders[i].client(),
					   {batch->buffers[i].data(), batch->messages[i].msg_len});
	}
	events_.on_pause();
	if (is_reading_)
		wait();
}

// Datagrams that the kernel refuses are dropped, which UDP permits.
void Datagrams::flush()
{
	std::array<iovec, batch_count> parts;
	std::array<mmsghdr, batch_count> messages;
	for (std::size_t first = 0, offset = 0; first < waiting_.size() && socket_.is_open();) {
		const std::size_t count = std::min(batch_count, waiting_.size() - first);
		for (std::size_t i = 0, at = offset; i < count; at += parts[i++].iov_len) {
			Waiting &each = waiting_[first + i];
			parts[i] = {bytes_.data() + at, each.bytes};
			messages[i] = {{is_connected_ ? nullptr : each.to.get(),
					is_connected_ ? 0 : each.to.bytes, &parts[i], 1, nullptr, 0, 0},
				       0};
		}
		const int sent = sendmmsg(socket_.native_handle(), messages.data(),
					  static_cast<unsigned>(count), MSG_DONTWAIT);
		if (sent < 0)
			on_error(errno);
		for (int i = 0; i < std::max(sent, 1); i++)
			offset += waiting_[first++].bytes;
	}
	waiting_.clear();
	bytes_.clear();
}

void Datagrams::on_error(int number)
{
	if (number == EAGAIN || number == EINTR || number == ENOBUFS || !is_connected_)
		return;
	boost::asio::post(socket_.get_executor(), [self = shared_from_this(), number] {
		if (self->socket_.is_open())
			self->events_.on_broken(std::strerror(number));
	});
}

} // namespace

std::shared_ptr<Outlet> read_datagrams(boost::asio::io_context &io, Fd socket, Outlet::Events events)
{
	auto made = std::make_shared<Datagrams>(io, std::move(socket), std::move(events));
	made->wait();
	return made;
}

} // namespace neuwerk::names
