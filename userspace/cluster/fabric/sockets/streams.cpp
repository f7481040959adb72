// Implements the streams with Asio's TLS and OpenSSL's pre-shared keys.
#include "cluster/fabric/sockets/streams.h"
#include "cluster/fabric/sockets/asio_endpoints.h"

#include "base/address.h"
#include "base/text.h"
#include "base/websocket/tunnel.h"

#include <boost/asio/read.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>

#include <netinet/tcp.h>

#include <algorithm>
#include <cstdio>

namespace neuwerk::fabric {

using namespace std::chrono_literals;
using Tcp = asio::ip::tcp;
using Failure = boost::system::error_code;

namespace {

// The limits are separate, so unknown peers, which never finish the handshake, displace only each other.
constexpr std::size_t open_limit_count = 256, opening_limit_count = 64;
constexpr std::size_t queue_limit_bytes = 4 * frame_limit_bytes;
constexpr Duration handshake_limit = 3s;
// The dialling side closes first, because it knows that nothing is in flight.
constexpr Duration dialled_idle_limit = 40s, accepted_idle_limit = 60s;
constexpr Duration sweep_period = 500ms;
// After a partition, a new stream connects sooner than TCP retransmits on the old one.
constexpr int unacknowledged_limit_ms = 5000;
// Shorter than a suspicion, because the WebSocket may still work.
constexpr int unacknowledged_beside_websocket_ms = 2000;
constexpr Duration next_target_pause = 150ms, detour_lifetime = 10min;

} // namespace

class Streams::Stream : public std::enable_shared_from_this<Stream> {
public:
	Stream(Streams &owner, Tcp::socket socket, const Route &its_route, std::optional<Lane> its_lane)
	    : route(its_route), lane(its_lane), owner_(owner), tls_(std::move(socket), owner.tls_),
	      pause_(owner.io_)
	{
		SSL_set_ex_data(tls_.native_handle(), own_index(), this);
	}

	// Returns a completion handler that runs `step` on success, and otherwise closes the stream.
	auto then(void (Stream::*step)())
	{
		return [self = shared_from_this(), step](Failure failure, auto...) {
			if (failure || !self->tls_.lowest_layer().is_open())
				return self->close();
			(*self.*step)();
		};
	}

	void open()
	{
		if (!further_targets.empty()) {
			pause_.expires_after(next_target_pause);
			pause_.async_wait([self = shared_from_this()](Failure failure) {
				if (!failure)
					self->dial_next();
			});
		}
		if (lane && target.host.empty())
			tls_.lowest_layer().async_connect(
				{to_asio(target.endpoint.address), target.endpoint.port},
				then(&Stream::shake_hands));
		else
			shake_hands();
	}

	void take_queue_of(Stream &other)
	{
		queued_ += std::exchange(other.queued_, {});
	}

	void send(std::string_view frame)
	{
		if (queued_.size() + frame.size() > queue_limit_bytes)
			return;
		const std::uint32_t length_be = htonl(static_cast<std::uint32_t>(frame.size()));
		queued_.append(reinterpret_cast<const char *>(&length_be), sizeof length_be).append(frame);
		if (is_open && writing_.empty())
			write();
	}

	void close()
	{
		const auto self = shared_from_this();
		Failure ignored;
		tls_.lowest_layer().close(ignored); // NOLINT(bugprone-unused-return-value): it is `ignored`
		if (owner_.streams_.erase(route.connection) == 0 || is_open || !lane)
			return;
		dial_next();
		if (const auto rivals = owner_.dialled(route.endpoint, *lane); !rivals.empty())
			rivals.front()->take_queue_of(*this);
	}

	[[nodiscard]] bool is_writing() const
	{
		return !queued_.empty() || !writing_.empty();
	}

	void limit_unacknowledged(const std::vector<StreamTarget> &targets)
	{
		const bool has_websocket = !targets.empty() && !targets.back().host.empty();
		const int limit_ms =
			has_websocket ? unacknowledged_beside_websocket_ms : unacknowledged_limit_ms;
		if (std::exchange(unacknowledged_limit_ms_, limit_ms) != limit_ms)
			setsockopt(tls_.lowest_layer().native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT,
				   &limit_ms, sizeof limit_ms);
	}

	static unsigned offer_key(SSL *ssl, const char *, char *name, unsigned name_room, unsigned char *key,
				  unsigned room)
	{
		(void)std::snprintf(name, name_room, "%u", of(ssl).lane.value_or(Lane{}).key);
		return find_key(ssl, name, key, room);
	}

	static unsigned find_key(SSL *ssl, const char *name, unsigned char *key, unsigned room)
	{
		const auto id = parse_number(name, UINT32_MAX);
		const auto found =
			id ? of(ssl).owner_.callbacks_.find_key(static_cast<KeyId>(*id)) : std::nullopt;
		if (!found || found->size() > room)
			return 0;
		std::ranges::copy(*found, key);
		return static_cast<unsigned>(found->size());
	}

	const Route route;
	const std::optional<Lane> lane; // nullopt: it was accepted
	StreamTarget target;
	std::vector<StreamTarget> further_targets;
	bool is_open = false;
	Instant last_use = std::chrono::steady_clock::now();

private:
	static int own_index() // Asio uses the first for itself
	{
		static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
		return index;
	}

	static Stream &of(const SSL *ssl)
	{
		return *static_cast<Stream *>(SSL_get_ex_data(ssl, own_index()));
	}

	void dial_next()
	{
		if (lane)
			owner_.dial(route.endpoint, *lane, std::exchange(further_targets, {}));
	}

	void shake_hands()
	{
		limit_unacknowledged(further_targets);
		const int fd = tls_.lowest_layer().native_handle(), yes = 1;
		setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
		if (lane) // no certificate is trusted: a server without the key fails here
			SSL_set_verify(tls_.native_handle(), SSL_VERIFY_PEER, nullptr);
		tls_.async_handshake(lane ? asio::ssl::stream_base::client : asio::ssl::stream_base::server,
				     then(&Stream::begin));
	}

	void begin()
	{
		is_open = true;
		further_targets.clear();
		owner_.prefer(*this);
		read_length();
		write();
	}

	void write()
	{
		writing_ = std::exchange(queued_, {});
		last_use = std::chrono::steady_clock::now();
		if (writing_.empty())
			return;
		// After a failure, the reader delivers the peer's last frames and then closes the stream.
		asio::async_write(tls_, asio::buffer(writing_),
				  [next = then(&Stream::write)](Failure failure, auto) {
					  if (!failure)
						  next(failure);
				  });
	}

	void read_length()
	{
		asio::async_read(tls_, asio::buffer(&length_be_, sizeof length_be_),
				 then(&Stream::read_frame));
	}

	void read_frame()
	{
		if (ntohl(length_be_) > frame_limit_bytes)
			return close();
		reading_.resize(ntohl(length_be_));
		asio::async_read(tls_, asio::buffer(reading_), then(&Stream::hand_over));
	}

	void hand_over()
	{
		last_use = std::chrono::steady_clock::now();
		owner_.callbacks_.receive(route, std::exchange(reading_, {}));
		read_length();
	}

	Streams &owner_;
	int unacknowledged_limit_ms_ = 0;
	asio::ssl::stream<Tcp::socket> tls_;
	asio::steady_timer pause_;
	std::uint32_t length_be_ = 0;
	std::string reading_, writing_, queued_;
};

Streams::Streams(asio::io_context &io, std::string_view fabric, Callbacks callbacks)
    : io_(io), websocket_target_(text(websocket_path, "?fabric=", fabric)), callbacks_(std::move(callbacks)),
      tls_(asio::ssl::context::tlsv13), sweeper_(io)
{
	SSL_CTX *context = tls_.native_handle();
	SSL_CTX_set_ciphersuites(context,
				 "TLS_AES_128_GCM_SHA256"); // these callbacks bind the key to SHA-256
	SSL_CTX_set_psk_client_callback(context, Stream::offer_key);
	SSL_CTX_set_psk_server_callback(context, Stream::find_key);
	SSL_CTX_set_num_tickets(context, 0);
}

void Streams::accept_from(Tcp::acceptor acceptor)
{
	if (acceptors_.empty())
		own_address_ = from_asio(acceptor.local_endpoint()).address;
	acceptors_.push_back({std::move(acceptor)});
}

void Streams::adopt(Fd socket)
{
	add({io_, Tcp::v4(), socket.release()}, {}, std::nullopt)
		.open(); // only read and written: any family will do
}

void Streams::serve()
{
	const Instant now = std::chrono::steady_clock::now();
	for (const auto &[connection, stream] : std::map(streams_)) { // closing one changes them
		const Duration idle_limit = stream->lane ? dialled_idle_limit : accepted_idle_limit;
		if (now - stream->last_use > (stream->is_open ? idle_limit : handshake_limit))
			stream->close();
		else if (stream->is_open &&
			 stream->lane) // The member's transports can arrive after it was dialled.
			stream->limit_unacknowledged(callbacks_.find_targets(stream->route.endpoint, false));
	}
	std::erase_if(detours_, [&](const Detour &detour) { return detour.until < now; });
	for (Acceptor &acceptor : acceptors_)
		if (!acceptor.is_accepting)
			accept(acceptor);
	sweeper_.expires_after(sweep_period);
	sweeper_.async_wait([this](Failure failure) {
		if (!failure)
			serve();
	});
}

void Streams::accept(Acceptor &acceptor)
{
	acceptor.is_accepting = true;
	acceptor.socket.async_accept([this, &acceptor](Failure failure, Tcp::socket socket) {
		acceptor.is_accepting = false;
		if (failure) // out of descriptors: the next sweep tries again
			return;
		const Tcp::endpoint remote = socket.remote_endpoint(failure);
		if (!failure)
			add(std::move(socket), from_asio(remote), std::nullopt).open();
		accept(acceptor);
	});
}

Streams::Stream &Streams::add(Tcp::socket socket, const Endpoint &endpoint, std::optional<Lane> lane)
{
	const auto make_room = [&](std::size_t limit_count, auto is_of_kind) {
		std::vector<Stream *> kind;
		for (const auto &[connection, stream] : streams_)
			if (is_of_kind(*stream))
				kind.push_back(stream.get());
		if (kind.size() < limit_count)
			return;
		Stream &oldest = *std::ranges::min(kind, {}, &Stream::last_use);
		oldest.further_targets.clear();
		oldest.close();
	};
	make_room(open_limit_count, [](const Stream &stream) { return stream.is_open; });
	make_room(opening_limit_count, [&](const Stream &stream) {
		return !stream.is_open && stream.lane.has_value() == lane.has_value();
	});
	const Route route{endpoint, TransportKind::stream, ++last_connection_};
	return *(streams_[route.connection] =
			 std::make_shared<Stream>(*this, std::move(socket), route, lane));
}

std::vector<std::shared_ptr<Streams::Stream>> Streams::dialled(const Endpoint &member, Lane lane) const
{
	std::vector<std::shared_ptr<Stream>> found;
	for (const auto &[connection, stream] : streams_)
		if (stream->lane == lane && stream->route.endpoint == member)
			found.push_back(stream);
	return found;
}

std::optional<Tcp::socket> Streams::socket_for(const StreamTarget &target)
{
	if (!target.host.empty()) {
		auto inner = tunnel::dial(io_, {to_asio(target.endpoint.address), target.endpoint.port},
					  target.host, websocket_target_);
		return inner ? std::optional(Tcp::socket(io_, Tcp::v4(), inner->release())) : std::nullopt;
	}
	// Bind to the advertised address, because a firewall between the members may check it.
	Tcp::socket socket(io_);
	const Tcp::endpoint own(to_asio(own_address_), 0);
	Failure failure;
	if (!own_address_.is_unspecified() &&
	    (socket.open(own.protocol(), failure) || socket.bind(own, failure)))
		return std::nullopt;
	return socket;
}

Streams::Stream *Streams::dial(const Endpoint &member, Lane lane, std::vector<StreamTarget> targets)
{
	for (auto target = targets.begin(); target != targets.end(); ++target) {
		auto socket = socket_for(*target);
		if (!socket)
			continue;
		Stream &stream = add(std::move(*socket), member, lane);
		stream.target = *target;
		stream.further_targets.assign(target + 1, targets.end());
		stream.open();
		return &stream;
	}
	return nullptr;
}

void Streams::prefer(Stream &opened)
{
	if (!opened.lane)
		return;
	const Endpoint &member = opened.route.endpoint;
	for (const auto &rival : dialled(member, *opened.lane)) {
		if (rival->is_open)
			continue;
		opened.take_queue_of(*rival);
		rival->further_targets.clear();
		rival->close();
	}
	const auto known = std::ranges::find(detours_, member, &Detour::member);
	if (known != detours_.end() && opened.target.host.empty())
		detours_.erase(known);
	else if (known == detours_.end() && !opened.target.host.empty() &&
		 detours_.size() < member_limit_count)
		detours_.push_back(
			{member, opened.target, std::chrono::steady_clock::now() + detour_lifetime});
}

void Streams::send(const Route &route, Lane lane, std::string_view frame)
{
	if (route.connection) {
		if (const auto found = streams_.find(route.connection); found != streams_.end())
			found->second->send(frame);
		return;
	}
	if (const auto found = dialled(route.endpoint, lane); !found.empty())
		return found.front()->send(frame);
	std::vector<StreamTarget> targets = callbacks_.find_targets(route.endpoint, lane.is_bulk);
	if (const auto detour = std::ranges::find(detours_, route.endpoint, &Detour::member);
	    detour != detours_.end())
		std::ranges::stable_partition(
			targets, [&](const StreamTarget &target) { return target == detour->target; });
	if (Stream *stream = dial(route.endpoint, lane, std::move(targets)))
		stream->send(frame);
}

bool Streams::is_writing() const
{
	return std::ranges::any_of(streams_, [](const auto &pair) { return pair.second->is_writing(); });
}

} // namespace neuwerk::fabric
