// Provides the proxy with sockets, time and randomness. An implementation must not call back into the proxy.
#pragma once

#include "base/clock.h"
#include "base/ip.h"

#include <span>
#include <string_view>

namespace neuwerk::names {

struct Client {
	Endpoint endpoint;
	std::uint64_t source_id = 0; // the wire's name for a listener or a connection
	std::uint32_t scope = 0;     // of a link-local address
	bool is_stream = false;
	enum class Role : std::uint8_t {
		client,
		probe,
		lookup, // like a client, but for Proxy::resolve
		refresh,
		chase
	}; // The proxy sends all but the first.
	Role role = Role::client;
	std::uint16_t server_port = 0; // of a lookup for the explicit proxy port
};

// What a client of the explicit proxy port wants from the name that it has sent.
struct ProxiedServer {
	std::uint16_t port = 0;
	// A parent proxy connects. The lookup may end early (optional_lookups.h), unless a rule needs the
	// address.
	bool is_address_optional = false;
};

using ChannelId = std::uint64_t; // the proxy's id for a connected socket

class Wire : public Clock {
public:
	virtual void reply(const Client &client, std::string_view message) = 0;

	// `upstream` is an index into the settings. A failure to open is reported later, as a broken channel.
	virtual void open(ChannelId channel, std::size_t upstream, bool is_stream) = 0;
	virtual void send(ChannelId channel, std::string_view message) = 0;
	virtual void close(ChannelId channel) = 0;

	[[nodiscard]] virtual std::uint64_t random() = 0; // unpredictable
};

} // namespace neuwerk::names
