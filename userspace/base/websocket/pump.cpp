// Wraps Beast's WebSocket. After the handshake, each direction has one read or write pending at a time.
#include "base/websocket/pump.h"

#include <boost/asio/local/stream_protocol.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/websocket/stream.hpp>

namespace neuwerk::tunnel {

namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using Failure = boost::system::error_code;

constexpr std::size_t chunk_bytes = 16 << 10;

// Adapts a Carrier to Beast's next-layer interface.
class Layer {
public:
	using executor_type = asio::io_context::executor_type;

	Layer(asio::io_context &io, std::unique_ptr<Carrier> carrier) : io_(io), carrier_(std::move(carrier))
	{
	}

	executor_type get_executor()
	{
		return io_.get_executor();
	}
	template <typename Buffers, typename Handler>
	void async_read_some(const Buffers &buffers, Handler handler)
	{
		const asio::mutable_buffer first = beast::buffers_front(buffers);
		carrier_->read_some(static_cast<char *>(first.data()), first.size(),
				    copyable(std::move(handler)));
	}
	template <typename Buffers, typename Handler>
	void async_write_some(const Buffers &buffers, Handler handler)
	{
		writing_.resize(asio::buffer_size(buffers));
		asio::buffer_copy(asio::buffer(writing_), buffers);
		carrier_->write(writing_, copyable(std::move(handler)));
	}
	friend void beast_close_socket(Layer &layer)
	{
		layer.carrier_->close();
	}
	template <typename Handler>
	friend void async_teardown(beast::role_type, Layer &layer, Handler handler)
	{
		layer.carrier_->close();
		asio::post(layer.io_, [handler = std::move(handler)]() mutable { handler(Failure()); });
	}

private:
	template <typename Handler>
	static Carrier::Done copyable(Handler handler)
	{
		return [shared = std::make_shared<Handler>(std::move(handler))](
			       Failure failure, std::size_t bytes) { (*shared)(failure, bytes); };
	}

	asio::io_context &io_;
	std::unique_ptr<Carrier> carrier_;
	std::string writing_;
};

class Pump : public std::enable_shared_from_this<Pump> {
public:
	using Handler = std::function<void(Failure)>;

	Pump(asio::io_context &io, std::unique_ptr<Carrier> carrier, Fd inner)
	    : outer(io, std::move(carrier)), inner_(io, asio::local::stream_protocol(), inner.release())
	{
		outer.binary(true);
		outer.read_message_max(0); // it is read by chunks
		outer.set_option(beast::websocket::stream_base::timeout{
			handshake_limit, beast::websocket::stream_base::none(), false});
	}

	Handler after_handshake()
	{
		return [self = shared_from_this()](Failure failure) {
			if (failure)
				return self->close();
			self->read_outer(0);
			self->read_inner(0);
		};
	}

	beast::websocket::stream<Layer, false> outer;

private:
	Carrier::Done then(void (Pump::*step)(std::size_t bytes))
	{
		return [self = shared_from_this(), step](Failure failure, std::size_t bytes) {
			if (failure)
				return self->close();
			(*self.*step)(bytes);
		};
	}
	void read_outer(std::size_t)
	{
		outer.async_read_some(asio::buffer(inward_), then(&Pump::write_inner));
	}
	void write_inner(std::size_t bytes)
	{
		asio::async_write(inner_, asio::buffer(inward_, bytes), then(&Pump::read_outer));
	}
	void read_inner(std::size_t)
	{
		inner_.async_read_some(asio::buffer(outward_), then(&Pump::write_outer));
	}
	void write_outer(std::size_t bytes)
	{
		outer.async_write(asio::buffer(outward_, bytes), then(&Pump::read_inner));
	}
	void close()
	{
		Failure ignored;
		inner_.close(ignored); // NOLINT(bugprone-unused-return-value): it is `ignored`
		beast_close_socket(outer.next_layer());
	}

	asio::local::stream_protocol::socket inner_;
	std::array<char, chunk_bytes> inward_{}, outward_{};
};

} // namespace

void accept(asio::io_context &io, std::unique_ptr<Carrier> carrier, std::string_view head, Fd inner)
{
	const auto pump = std::make_shared<Pump>(io, std::move(carrier), std::move(inner));
	pump->outer.async_accept(asio::buffer(head.data(), head.size()), pump->after_handshake());
}

void upgrade(asio::io_context &io, std::unique_ptr<Carrier> carrier, const std::string &authority,
	     const std::string &target, Fd inner)
{
	const auto pump = std::make_shared<Pump>(io, std::move(carrier), std::move(inner));
	pump->outer.async_handshake(authority, target, pump->after_handshake());
}

} // namespace neuwerk::tunnel
