// Creates IPv4 and IPv6 sockets. Asio only waits for them.
#include "features/dns/sockets/outlet.h"

#include "base/address.h"
#include "base/files.h"
#include "base/helper/helper.h"
#include "features/dns/sockets/receive_buffer.h"

#include <cstring>

namespace neuwerk::names {

namespace {

constexpr int listener_buffer_bytes = 8 << 20; // thousands of queries wait there while neuwerkd restarts
constexpr int upstream_buffer_bytes = 1 << 20, backlog_count = 1024;

void set_option(const Fd &socket, int level, int name, int value)
{
	(void)setsockopt(socket.get(), level, name, &value, sizeof value);
}

} // namespace

void enlarge_receive_buffer(int socket, bool is_listener)
{
	const int bytes = is_listener ? listener_buffer_bytes : upstream_buffer_bytes;
	if (helper::is_connected())
		(void)helper::call(helper::EnlargeDnsBuffer{Fd(dup(socket)), is_listener});
	else if (setsockopt(socket, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof bytes) != 0)
		setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &bytes, sizeof bytes);
}

SocketAddress::SocketAddress(const Endpoint &endpoint, std::uint32_t scope)
{
	if (endpoint.address.is_ipv4()) {
		v4 = {AF_INET, htons(endpoint.port), {htonl(endpoint.address.to_ipv4())}, {}};
		bytes = sizeof v4;
	} else {
		v6 = {AF_INET6, htons(endpoint.port), 0, std::bit_cast<in6_addr>(endpoint.address), scope};
	}
}

sockaddr *SocketAddress::get()
{
	return reinterpret_cast<sockaddr *>(&v6);
}

Client SocketAddress::client() const
{
	if (v4.sin_family == AF_INET)
		return {{ipv4(ntohl(v4.sin_addr.s_addr)), ntohs(v4.sin_port)}};
	return {.endpoint = {std::bit_cast<Address>(v6.sin6_addr), ntohs(v6.sin6_port)},
		.scope = v6.sin6_scope_id};
}

// The address need not exist yet, and may disappear briefly.
Result<Fd> bound_socket(const Endpoint &endpoint, int type)
{
	SocketAddress address(endpoint);
	Fd made(socket(address.get()->sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (made) {
		set_option(made, IPPROTO_IP, IP_FREEBIND, 1);
		if (type == SOCK_STREAM)
			set_option(made, SOL_SOCKET, SO_REUSEADDR, 1);
		else
			enlarge_receive_buffer(made.get(), true);
	}
	if (!made || bind(made.get(), address.get(), address.bytes) != 0 ||
	    (type == SOCK_STREAM && listen(made.get(), backlog_count) != 0))
		return std::unexpected(system_error("listen", format_endpoint(endpoint), errno));
	return made;
}

Result<Fd> connected_socket(const Endpoint &endpoint)
{
	SocketAddress address(endpoint);
	Fd made(socket(address.get()->sa_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (!made || connect(made.get(), address.get(), address.bytes) != 0)
		return std::unexpected(system_error("connect", format_endpoint(endpoint), errno));
	set_option(made, SOL_SOCKET, SO_RCVBUF, upstream_buffer_bytes);
	return made;
}

bool is_bound_to(const Fd &socket, const Endpoint &endpoint, int type)
{
	SocketAddress address;
	int found = 0;
	socklen_t bytes = sizeof found;
	return getsockopt(socket.get(), SOL_SOCKET, SO_TYPE, &found, &bytes) == 0 && found == type &&
	       getsockname(socket.get(), address.get(), &address.bytes) == 0 &&
	       address.client().endpoint == endpoint;
}

} // namespace neuwerk::names
