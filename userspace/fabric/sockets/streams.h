// Frames, each behind four bytes of length, over TLS 1.3 with a pre-shared key and a fresh key exchange.
// Streams are dialled when needed and end when idle; what one held when it broke is lost.
#pragma once

#include "fabric/types.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/steady_timer.hpp>

#include <functional>
#include <map>
#include <optional>

namespace neuwerk::fabric {

class Streams {
public:
	using KeyFinder = std::function<std::optional<std::string>(KeyId)>;
	using Receiver = std::function<void(const Route &, std::string_view frame)>;

	Streams(boost::asio::io_context &io, KeyFinder find_key, Receiver receive);

	// Throws what Asio throws. Returns the port.
	std::uint16_t listen(const Endpoint &bind);
	void serve(); // accepts from now on, and ends what is overdue
	void send(const Route &route, KeyId key, std::string_view frame);
	[[nodiscard]] bool is_writing() const;

private:
	class Stream;
	void accept();
	Stream &add(boost::asio::ip::tcp::socket socket, const Endpoint &endpoint,
		    std::optional<KeyId> dialled_with);

	KeyFinder find_key_;
	Receiver receive_;
	boost::asio::ssl::context tls_;
	boost::asio::ip::tcp::acceptor acceptor_;
	boost::asio::steady_timer sweeper_;
	Address own_address_;
	bool is_accepting_ = false;
	std::uint64_t last_connection_ = 0;
	std::map<std::uint64_t, std::shared_ptr<Stream>> streams_;
};

} // namespace neuwerk::fabric
