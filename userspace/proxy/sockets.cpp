// Makes the socket calls that are not reads and writes.
#include "proxy/sockets.h"

#include "base/address.h"
#include "base/netlink/tables.h"
#include "base/text.h"

#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <numeric>
#include <system_error>

namespace neuwerk::proxy {

namespace {

constexpr int keepalive_idle_s = 240, keepalive_interval_s = 30, keepalive_probe_count = 4;

constexpr Network unusable_networks[] = {
	{ipv4(0), 8},
	{ipv4(0xe0000000), 4},  // multicast
	{ipv4(0xffffffff), 32}, // broadcast
	{Address(Address::Bytes{0xff}), 8},
};

struct SocketAddress {
	SocketAddress() = default;
	explicit SocketAddress(const Endpoint &endpoint)
	{
		if (endpoint.address.is_ipv4()) {
			v4 = {AF_INET, htons(endpoint.port), {htonl(endpoint.address.to_ipv4())}, {}};
			size = sizeof v4;
		} else {
			v6.sin6_family = AF_INET6;
			v6.sin6_port = htons(endpoint.port);
			std::ranges::copy(endpoint.address.bytes(), v6.sin6_addr.s6_addr);
		}
	}

	union {
		sockaddr_in6 v6 = {};
		sockaddr_in v4;
		sockaddr any;
	};
	socklen_t size = sizeof v6;
};

bool set_option(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof value) == 0;
}

void set_linger(int fd, bool resets)
{
	const linger value{resets ? 1 : 0, 0};
	setsockopt(fd, SOL_SOCKET, SO_LINGER, &value, sizeof value);
}

std::optional<Endpoint> endpoint_by(decltype(getsockname) *query, int fd)
{
	SocketAddress found;
	const auto address = query(fd, &found.any, &found.size) == 0 ? address_of(&found.any) : std::nullopt;
	if (!address)
		return std::nullopt;
	return Endpoint{*address,
			ntohs(found.any.sa_family == AF_INET ? found.v4.sin_port : found.v6.sin6_port)};
}

// A conflict means that another port may work.
std::unexpected<Error> connect_failure(std::string_view call, bool may_lack_ports = false)
{
	const int error = errno;
	if (error == EADDRINUSE || (may_lack_ports && error == EADDRNOTAVAIL))
		return fail(ErrorKind::conflict, "the port is in use");
	const bool is_exhausted = error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
	return fail(is_exhausted ? ErrorKind::resource_exhausted : ErrorKind::unavailable,
		    text(call, ": ", std::generic_category().message(error)));
}

struct Path {
	const Settings &settings;
	const std::string &device;                 // empty: any
	std::uint32_t ifindex = 0, table_mark = 0; // An ifindex replaces the device.
	bool is_transparent = false;               // The source is not an address of this host.
};

Result<Fd> open_socket(int family, const Path &path)
{
	Result<Fd> fd =
		path.table_mark != 0 || path.is_transparent
			? path.settings.open_marked_socket(family, path.table_mark, path.is_transparent)
			: Fd(socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (!fd)
		return fd;
	if (!*fd)
		return connect_failure("socket");
	prepare_socket(fd->get());
	const bool is_bound =
		path.ifindex != 0
			? set_option(fd->get(), SOL_SOCKET, SO_BINDTOIFINDEX, static_cast<int>(path.ifindex))
			: path.device.empty() ||
				  setsockopt(fd->get(), SOL_SOCKET, SO_BINDTODEVICE, path.device.data(),
					     static_cast<socklen_t>(path.device.size())) == 0;
	return is_bound ? std::move(fd) : connect_failure("SO_BINDTODEVICE");
}

// With port 0, connect() picks it. Both socket options let one port serve many servers.
Result<Fd> connect_from(const std::optional<Address> &source, std::uint16_t port, const Endpoint &server,
			const Path &path)
{
	const SocketAddress remote(server);
	Result<Fd> opened = open_socket(remote.any.sa_family, path);
	if (!opened)
		return opened;
	Fd fd = std::move(*opened);
	if (source) {
		const SocketAddress local({*source, port});
		const bool is_shared = port == 0
					       ? set_option(fd.get(), IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
					       : set_option(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1);
		if (!is_shared || bind(fd.get(), &local.any, local.size) != 0)
			return connect_failure("bind");
	}
	if (connect(fd.get(), &remote.any, remote.size) != 0 && errno != EINPROGRESS)
		return connect_failure("connect", true);
	return fd;
}

// The operator has chosen the parent, so it may be on this host or behind any interface.
bool is_parent_elsewhere(const Endpoint &server, const Path &uplink)
{
	const std::optional<Parent> &parent = uplink.settings.parent;
	return parent && std::ranges::count(parent->endpoints, server) != 0 && uplink.ifindex == 0 &&
	       netlink::routed_ifindex(server.address) != if_nametoindex(uplink.device.c_str());
}

bool is_port_conflict(const Result<Fd> &fd)
{
	return !fd && fd.error().kind == ErrorKind::conflict;
}

Result<Fd> no_free_port()
{
	return fail(ErrorKind::resource_exhausted, "connect: no source port is free towards this server");
}

// The client does not use this port for another connection to its server, whose flow entry would take the
// replies. The kernel refuses the port if a listener of this host has it.
Result<Fd> connect_as_client(const Endpoint &server, const Egress &egress, const Settings &settings)
{
	const Path path{settings, settings.egress_device, egress.ifindex, egress.table_mark, true};
	Result<Fd> fd = connect_from(egress.source, egress.client_port, server, path);
	if (is_port_conflict(fd))
		fd = connect_from(egress.source, 0, server, path);
	return is_port_conflict(fd) ? no_free_port() : std::move(fd);
}

} // namespace

bool is_forbidden_destination(const Address &address, const Settings &settings)
{
	if (address.is_loopback() && !settings.allows_loopback)
		return true;
	return address.is_unspecified() || address.is_link_local() ||
	       std::ranges::any_of(unusable_networks,
				   [&](const Network &each) { return each.contains(address); }) ||
	       std::ranges::count(settings.own_addresses, address) != 0 || address == settings.source_ipv4 ||
	       address == settings.source_ipv6;
}

// The kernel refuses a port that is in use towards this server. Random steps avoid long runs of such ports.
Result<Fd> start_connect(const Endpoint &server, const Egress &egress, const Settings &settings,
			 const std::function<bool(std::uint16_t)> &is_in_use)
{
	if (egress.client_port != 0)
		return connect_as_client(server, egress, settings);
	const Path uplink{settings, settings.egress_device, egress.ifindex, egress.table_mark};
	if (is_parent_elsewhere(server, uplink))
		return connect_from(std::nullopt, 0, server, {settings, ""});
	if (!settings.inside_devices.empty() && settings.is_internal(server.address)) {
		Result<Fd> fd = connect_from(
			std::nullopt, 0, server,
			{settings, settings.inside_devices.front(), egress.ifindex, egress.table_mark});
		return is_port_conflict(fd) ? no_free_port() : std::move(fd);
	}
	const auto &configured = server.address.is_ipv4() ? settings.source_ipv4 : settings.source_ipv6;
	const auto &source = egress.source ? egress.source : configured;
	const std::uint32_t count = settings.source_port_count;
	if (count == 0 || !server.address.is_ipv4()) {
		Result<Fd> fd = connect_from(source, 0, server, uplink);
		return is_port_conflict(fd) ? no_free_port() : std::move(fd);
	}
	const std::uint32_t start = arc4random_uniform(count);
	std::uint32_t step = arc4random_uniform(count);
	while (std::gcd(step, count) != 1)
		step++;
	for (std::uint32_t i = 0, attempts = 0; i < count && attempts < port_attempt_limit_count; i++) {
		const auto port =
			static_cast<std::uint16_t>(settings.first_source_port + (start + i * step) % count);
		const Endpoint local{source.value_or(ipv4(0)), port};
		if (is_in_use(port) || (settings.is_used_by_snat && settings.is_used_by_snat(local, server)))
			continue;
		attempts++;
		Result<Fd> fd = connect_from(local.address, port, server, uplink);
		if (!is_port_conflict(fd))
			return fd;
	}
	return no_free_port();
}

void prepare_socket(int fd)
{
	set_linger(fd, true);
	set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
	set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, keepalive_idle_s);
	set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, keepalive_interval_s);
	set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, keepalive_probe_count);
	set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
}

void allow_orderly_close(int fd)
{
	set_linger(fd, false);
}

std::optional<Endpoint> local_endpoint(int fd)
{
	return endpoint_by(getsockname, fd);
}

std::optional<Endpoint> remote_endpoint(int fd)
{
	return endpoint_by(getpeername, fd);
}

} // namespace neuwerk::proxy
