// Wraps a socket that receives whole messages, and queues outgoing ones until the next flush.
#pragma once

#include "base/fd.h"
#include "features/dns/proxy/settings.h"
#include "features/dns/proxy/wire.h"
#include "base/result.h"

#include <boost/asio/io_context.hpp>

#include <netinet/in.h>
#include <sys/socket.h>

#include <functional>
#include <memory>

struct ssl_ctx_st;

namespace neuwerk::names {

class Outlet {
public:
	struct Events {
		std::function<bool(const Client &from, std::string_view message)>
			on_message;             // true: it will be answered
		std::function<void()> on_pause; // no further message is waiting
		std::function<void(const std::string &why)> on_broken;
	};

	virtual ~Outlet() = default;
	// `to` is for a socket that is not connected. True: it is the first since the last flush.
	virtual bool send(const Client *to, std::string_view message) = 0;
	virtual void flush() = 0;
	virtual void stop_reading() = 0;
	virtual void close() = 0; // no event comes afterwards
};

[[nodiscard]] std::shared_ptr<Outlet> read_datagrams(boost::asio::io_context &io, Fd socket,
						     Outlet::Events events);
[[nodiscard]] std::shared_ptr<Outlet> serve_stream(boost::asio::io_context &io, Fd socket,
						   const Client &client, Outlet::Events events);
using Trust = std::shared_ptr<ssl_ctx_st>;
[[nodiscard]] Result<Trust> trust_in(const std::string &ca_file); // empty: the system's
[[nodiscard]] std::shared_ptr<Outlet> dial_stream(boost::asio::io_context &io, const Upstream &upstream,
						  const Trust &trust, Outlet::Events events);

struct SocketAddress {
	SocketAddress() = default;
	explicit SocketAddress(const Endpoint &endpoint, std::uint32_t scope = 0);
	[[nodiscard]] sockaddr *get();
	[[nodiscard]] Client client() const;

	union {
		sockaddr_in v4;
		sockaddr_in6 v6{};
	};
	socklen_t bytes = sizeof v6;
};

[[nodiscard]] Result<Fd> bound_socket(const Endpoint &endpoint, int type); // a stream listens
[[nodiscard]] Result<Fd> connected_socket(const Endpoint &endpoint);       // for datagrams
[[nodiscard]] bool is_bound_to(const Fd &socket, const Endpoint &endpoint, int type);

} // namespace neuwerk::names
