// One question to the kernel's route socket over libmnl.
#include "daemon/host/netlink_request.h"

#include <span>
#include <cstring>

namespace neuwerk::daemon::netlink {

namespace {

struct CloseSocket {
	void operator()(mnl_socket *socket) const
	{
		mnl_socket_close(socket);
	}
};
using Socket = std::unique_ptr<mnl_socket, CloseSocket>;

// Room for one datagram of a dump, whatever the page size.
constexpr std::size_t answer_bytes = 32768;

} // namespace

void Request::put(std::uint16_t type, const Address &address)
{
	const auto bytes = std::span(address.bytes()).last(address.bit_count() / 8);
	mnl_attr_put(header_, type, bytes.size(), bytes.data());
}

Address address_in(const nlattr *attribute)
{
	Address::Bytes bytes = Address().bytes();
	const std::size_t size = mnl_attr_get_payload_len(attribute) == bytes.size() ? bytes.size() : 4;
	std::memcpy(&bytes[bytes.size() - size], mnl_attr_get_payload(attribute), size);
	return Address(bytes);
}

bool is_gateway(const nlattr *attribute)
{
	const std::uint16_t type = mnl_attr_get_type(attribute);
	return type == RTA_GATEWAY ||
	       (type == RTA_VIA &&
		mnl_attr_get_payload_len(attribute) == sizeof(sa_family_t) + sizeof(Address::Bytes));
}

Address gateway_in(const nlattr *attribute)
{
	if (mnl_attr_get_type(attribute) == RTA_GATEWAY)
		return address_in(attribute);
	Address::Bytes bytes{};
	std::memcpy(bytes.data(),
		    static_cast<const char *>(mnl_attr_get_payload(attribute)) + sizeof(sa_family_t),
		    bytes.size());
	return Address(bytes);
}

Result<int> ask(Request &request, mnl_cb_t read, void *data, bool is_strict)
{
	const Socket socket(mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC));
	int on = 1;
	if (socket && is_strict)
		(void)mnl_socket_setsockopt(socket.get(), NETLINK_GET_STRICT_CHK, &on, sizeof(on));
	if (!socket || mnl_socket_bind(socket.get(), 0, MNL_SOCKET_AUTOPID) < 0 ||
	    mnl_socket_sendto(socket.get(), request.header(), request.header()->nlmsg_len) < 0)
		return tl::unexpected(system_error("netlink", "route socket", errno));
	const unsigned port = mnl_socket_get_portid(socket.get());
	std::array<char, answer_bytes> buffer;
	for (;;) {
		const ssize_t bytes = mnl_socket_recvfrom(socket.get(), buffer.data(), buffer.size());
		if (bytes < 0)
			return errno;
		const int outcome = mnl_cb_run(buffer.data(), static_cast<std::size_t>(bytes),
					       Request::sequence, port, read, data);
		if (outcome == MNL_CB_ERROR)
			return errno;
		if (outcome == MNL_CB_STOP)
			return 0;
	}
}

} // namespace neuwerk::daemon::netlink
