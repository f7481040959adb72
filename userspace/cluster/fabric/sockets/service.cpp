// Implements the production Host: system clocks, a UDP socket, a timer and an event loop thread.
#include "cluster/fabric/sockets/asio_endpoints.h"
#include "cluster/fabric/sockets/transport_directory.h"
#include "cluster/fabric/sockets/streams.h"

#include "base/address.h"
#include "base/text.h"
#include "base/websocket/tunnel.h"

#include <boost/asio/ip/udp.hpp>
#include <boost/asio/post.hpp>

#include <unistd.h>

#include <thread>

namespace neuwerk::fabric {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t datagram_batch_count = 256; // then timers and streams get to run
constexpr Duration leave_timeout = 500ms;
constexpr Duration publishing_period = 10s;
constexpr int port_attempt_count = 16; // a port that is free for TCP may be taken for UDP

} // namespace

class Service::Loop final : public Host {
public:
	using Udp = asio::ip::udp;

	[[nodiscard]] Instant now() const override
	{
		return std::chrono::steady_clock::now();
	}

	[[nodiscard]] std::int64_t wall_ms() const override
	{
		return std::chrono::system_clock::now().time_since_epoch() / 1ms;
	}

	[[nodiscard]] std::string random_bytes(std::size_t count) override
	{
		// The kernel reseeds its generator when a virtual machine is restored. OpenSSL does not.
		std::string bytes(count, '\0');
		if (getentropy(bytes.data(), count) != 0)
			std::abort();
		return bytes;
	}

	void send(const Route &route, std::string frame) override
	{
		if (route.way == TransportKind::stream ||
		    !directory_->of(*fabric_, route.endpoint).takes_datagrams) {
			const bool is_bulk = frame.size() > datagram_limit_bytes &&
					     directory_->of(*fabric_, route.endpoint).data_port != 0;
			return streams_.send(route, {key_id_of(frame), is_bulk}, frame);
		}
		boost::system::error_code lost; // as any datagram may be
		udp_.send_to(asio::buffer(frame), {to_asio(route.endpoint.address), route.endpoint.port}, 0,
			     lost);
	}

	[[nodiscard]] Result<std::uint16_t> listen(const Endpoint &bind, bool uses_datagrams)
	{
		for (int attempt = 1;; attempt++) {
			try {
				asio::ip::tcp::acceptor acceptor(io_, {to_asio(bind.address), bind.port});
				const std::uint16_t port = acceptor.local_endpoint().port();
				if (uses_datagrams) {
					udp_ = Udp::socket(io_, {to_asio(bind.address), port});
					udp_.non_blocking(true);
				}
				streams_.accept_from(std::move(acceptor));
				return port;
			} catch (const boost::system::system_error &error) {
				if (bind.port != 0 || attempt == port_attempt_count)
					return fail(ErrorKind::unavailable,
						    text("listen: ", format_endpoint(bind), ": ",
							 error.code().message()));
			}
		}
	}

	explicit Loop(std::string_view fabric) : streams_(io_, fabric, stream_callbacks()) {}

	void start(Fabric fabric, TransportDirectory targets)
	{
		fabric_.emplace(std::move(fabric));
		directory_.emplace(std::move(targets));
		publish_transports();
		streams_.serve();
		if (udp_.is_open())
			await_datagrams();
		set_timer();
		thread_ = std::thread([this] { io_.run(); });
	}

	void post(std::function<void(Fabric &)> task)
	{
		asio::post(io_, [this, task = std::move(task)] {
			task(*fabric_);
			set_timer();
		});
	}

	void set_seeds(std::vector<StreamTarget> seeds)
	{
		std::vector<Endpoint> endpoints;
		std::ranges::transform(seeds, std::back_inserter(endpoints), &StreamTarget::endpoint);
		directory_->set_seeds(std::move(seeds));
		fabric_->set_seeds(std::move(endpoints));
	}

	[[nodiscard]] Transports transports_of(const Endpoint &member) const
	{
		return directory_->of(*fabric_, member);
	}

	void adopt(Fd stream)
	{
		streams_.adopt(std::move(stream));
	}

	void stop()
	{
		io_.stop();
		thread_.join();
		io_.restart();
		fabric_->leave();
		for (const Instant end = now() + leave_timeout;
		     streams_.is_writing() && io_.run_one_until(end);) {
		}
	}

private:
	Streams::Callbacks stream_callbacks()
	{
		return {.find_key = [this](KeyId id) { return fabric_->stream_key(id); },
			.find_targets =
				[this](const Endpoint &member, bool is_bulk) {
					return directory_->to_dial(*fabric_, member, is_bulk);
				},
			.receive =
				[this](const Route &from, std::string_view frame) {
					fabric_->receive(from, frame);
					set_timer();
				}};
	}

	void publish_transports()
	{
		directory_->publish(*fabric_, now());
		set_timer();
		publisher_.expires_after(publishing_period);
		publisher_.async_wait([this](boost::system::error_code failure) {
			if (!failure)
				publish_transports();
		});
	}

	void read_datagrams()
	{
		std::array<char, datagram_limit_bytes + 1> frame; // a longer one is cut, and fails its tag
		for (std::size_t count = 0; count < datagram_batch_count && udp_.is_open(); count++) {
			Udp::endpoint from;
			boost::system::error_code failure;
			const std::size_t bytes = udp_.receive_from(asio::buffer(frame), from, 0, failure);
			if (failure == asio::error::would_block)
				break;
			if (!failure)
				fabric_->receive({from_asio(from)}, {frame.data(), bytes});
		}
	}

	void await_datagrams()
	{
		udp_.async_wait(Udp::socket::wait_read, [this](boost::system::error_code failure) {
			if (failure == asio::error::operation_aborted)
				return;
			read_datagrams();
			set_timer();
			await_datagrams();
		});
	}

	void set_timer()
	{
		if (fabric_->deadline() >= timer_due_)
			return;
		timer_due_ = fabric_->deadline();
		timer_.expires_at(timer_due_);
		timer_.async_wait([this](boost::system::error_code failure) {
			if (failure)
				return;
			timer_due_ = Instant::max();
			read_datagrams(); // a reply that has arrived must not count as a timeout
			fabric_->tick();
			set_timer();
		});
	}

	asio::io_context io_{1};
	Udp::socket udp_{io_};
	asio::steady_timer timer_{io_}, publisher_{io_};
	Instant timer_due_ = Instant::max();
	Streams streams_;
	std::optional<TransportDirectory> directory_;
	std::optional<Fabric> fabric_;
	std::thread thread_;
};

Result<std::unique_ptr<Service>> Service::start(Settings settings, const Sockets &sockets, Listener &listener)
{
	auto loop = std::make_unique<Loop>(settings.fabric);
	settings.uses_datagrams &= sockets.bind.has_value();
	for (const auto *bind : {&sockets.bind, &sockets.data_bind}) {
		const bool is_main = bind == &sockets.bind;
		if (!*bind)
			continue;
		const auto port = loop->listen(**bind, is_main && settings.uses_datagrams);
		if (!port)
			return fail(port.error().kind,
				    text("fabric ", settings.fabric, ": ", port.error().what));
		if (is_main && (*bind)->port == 0)
			settings.endpoint.port = *port;
	}
	settings.maps.push_back({.name = std::string(TransportDirectory::map_name),
				 .limit_count = 2 * member_limit_count,
				 .limit_bytes = 1 << 20});
	TransportDirectory targets(sockets, settings);
	auto fabric = NW_TRY(Fabric::start(std::move(settings), *loop, listener));
	loop->start(std::move(fabric), std::move(targets));
	return std::unique_ptr<Service>(new Service(std::move(loop)));
}

Service::Service(std::unique_ptr<Loop> loop) : loop_(std::move(loop)) {}

Service::~Service() // NOLINT(bugprone-exception-escape): only out of memory, or on its own thread
{
	loop_->stop();
}

void Service::post(std::function<void(Fabric &)> task)
{
	loop_->post(std::move(task));
}

void Service::set_seeds(std::vector<StreamTarget> seeds)
{
	post([loop = loop_.get(), seeds = std::move(seeds)](Fabric &) { loop->set_seeds(seeds); });
}

Transports Service::transports_of(const Endpoint &member) const
{
	return loop_->transports_of(member);
}

Result<Fd> Service::open_stream()
{
	return tunnel::socket_pair().transform([this](std::pair<Fd, Fd> &&ends) {
		post([loop = loop_.get(), end = std::make_shared<Fd>(std::move(ends.first))](Fabric &) {
			loop->adopt(std::move(*end));
		});
		return std::move(ends.second);
	});
}

} // namespace neuwerk::fabric
