// Sets the socket options that accepted connections inherit.
#include "proxy/steering/listeners.h"

#include "base/files.h"
#include "base/text.h"
#include "dataplane/maps/maps.h"

#include <bpf/bpf.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <cerrno>
#include <functional>

namespace neuwerk::steering {

namespace {

constexpr int backlog_count = 4096;

bool enable(const Fd &listener, int level, int option)
{
	const int on = 1;
	return setsockopt(listener.get(), level, option, &on, sizeof on) == 0;
}

bool bind_to(const Fd &listener, bool is_ipv6, bool is_loopback, std::uint16_t port)
{
	const sockaddr_in ipv4{.sin_family = AF_INET,
			       .sin_port = htons(port),
			       .sin_addr = {htonl(is_loopback ? INADDR_LOOPBACK : INADDR_ANY)}};
	const sockaddr_in6 ipv6{.sin6_family = AF_INET6,
				.sin6_port = htons(port),
				.sin6_addr = is_loopback ? in6addr_loopback : in6addr_any};
	return (is_ipv6 ? bind(listener.get(), reinterpret_cast<const sockaddr *>(&ipv6), sizeof ipv6)
			: bind(listener.get(), reinterpret_cast<const sockaddr *>(&ipv4), sizeof ipv4)) == 0;
}

// Returns the IPv4 listener, and then the IPv6 listener if the kernel has IPv6.
Result<std::vector<Fd>> listen_twice(const std::string &what,
				     const std::function<bool(const Fd &, bool is_ipv6)> &bind_socket)
{
	std::vector<Fd> listeners;
	for (const bool is_ipv6 : {false, true}) {
		Fd listener(
			socket(is_ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
		if (!listener && is_ipv6 && errno == EAFNOSUPPORT)
			break;
		const linger reset{.l_onoff = 1, .l_linger = 0};
		// Without SO_REUSEADDR, an intercepted connection would keep the host from binding its port.
		if (!listener || !enable(listener, SOL_SOCKET, SO_REUSEADDR) ||
		    setsockopt(listener.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset) != 0 ||
		    (is_ipv6 && !enable(listener, SOL_IPV6, IPV6_V6ONLY)) ||
		    !bind_socket(listener, is_ipv6) || listen(listener.get(), backlog_count) != 0)
			return std::unexpected(system_error("listen", what, errno));
		listeners.push_back(std::move(listener));
	}
	return listeners;
}

} // namespace

Result<std::vector<Fd>> listen_transparently(const std::string &bpffs, nw_listener_slot slot)
{
	const auto map = NW_TRY(dataplane::Map::open(bpffs + "/proxy_listeners"));
	auto listeners = NW_TRY(listen_twice("transparent socket", [](const Fd &listener, bool is_ipv6) {
		return (is_ipv6 ? enable(listener, SOL_IPV6, IPV6_TRANSPARENT)
				: enable(listener, SOL_IP, IP_TRANSPARENT)) &&
		       bind_to(listener, is_ipv6, true, 0);
	}));
	for (std::uint32_t key = slot; const Fd &listener : listeners) {
		const auto value = static_cast<std::uint64_t>(listener.get());
		if (bpf_map_update_elem(map.fd(), &key, &value, BPF_ANY) != 0)
			return std::unexpected(system_error("write", bpffs + "/proxy_listeners", errno));
		key++;
	}
	return listeners;
}

Result<std::vector<Fd>> listen_on_device(const std::string &interface, std::uint16_t port)
{
	return listen_twice(
		text("proxy.port ", port, " on ", interface), [&](const Fd &listener, bool is_ipv6) {
			return setsockopt(listener.get(), SOL_SOCKET, SO_BINDTODEVICE, interface.c_str(),
					  static_cast<socklen_t>(interface.size())) == 0 &&
			       bind_to(listener, is_ipv6, false, port);
		});
}

} // namespace neuwerk::steering
