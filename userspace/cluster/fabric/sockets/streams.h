// Sends frames with a four-byte length prefix over TLS 1.3, with a pre-shared key and a fresh key exchange.
// Streams are dialled on demand and closed when idle. A stream that breaks loses its queued frames.
//
// A member's targets are dialled with short staggered delays, as in Happy Eyeballs (RFC 8305). The first
// stream that opens takes the queued frames, and its target is preferred for a while.
#pragma once

#include "cluster/fabric/sockets/sockets.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <list>
#include <map>
#include <optional>

namespace neuwerk::fabric {

class Streams {
public:
	struct Callbacks {
		std::function<std::optional<std::string>(KeyId)> find_key;
		std::function<std::vector<StreamTarget>(const Endpoint &member, bool is_bulk)> find_targets;
		std::function<void(const Route &, std::string_view frame)> receive;
	};
	// Each lane to a member has its own stream.
	struct Lane {
		KeyId key;
		bool is_bulk;
		bool operator==(const Lane &) const = default;
	};

	Streams(boost::asio::io_context &io, std::string_view fabric, Callbacks callbacks);

	void
	accept_from(boost::asio::ip::tcp::acceptor acceptor); // the first has the address that we dial from
	void adopt(Fd socket);
	void serve(); // starts accepting, and closes streams that time out
	void send(const Route &route, Lane lane, std::string_view frame);
	[[nodiscard]] bool is_writing() const;

private:
	class Stream;
	struct Acceptor {
		boost::asio::ip::tcp::acceptor socket;
		bool is_accepting = false;
	};
	struct Detour { // a target that connected when a preferred one did not
		Endpoint member;
		StreamTarget target;
		Instant until;
	};

	void accept(Acceptor &acceptor);
	Stream &add(boost::asio::ip::tcp::socket socket, const Endpoint &endpoint, std::optional<Lane> lane);
	[[nodiscard]] std::vector<std::shared_ptr<Stream>> dialled(const Endpoint &member, Lane lane) const;
	// Dials the first usable one of `targets`. Returns null if there is none.
	Stream *dial(const Endpoint &member, Lane lane, std::vector<StreamTarget> targets);
	[[nodiscard]] std::optional<boost::asio::ip::tcp::socket> socket_for(const StreamTarget &target);
	void prefer(Stream &opened);

	boost::asio::io_context &io_;
	const std::string websocket_target_;
	const Callbacks callbacks_;
	boost::asio::ssl::context tls_;
	std::list<Acceptor> acceptors_;
	boost::asio::steady_timer sweeper_;
	Address own_address_;
	std::uint64_t last_connection_ = 0;
	std::map<std::uint64_t, std::shared_ptr<Stream>> streams_;
	std::vector<Detour> detours_;
};

} // namespace neuwerk::fabric
