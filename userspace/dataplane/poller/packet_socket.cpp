// Implements packet_socket.h with packet(7).
#include "dataplane/poller/packet_socket.h"

#include "base/text.h"
#include "path/packet.h"

#include <netpacket/packet.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

namespace neuwerk::dataplane {

namespace {

// Frames count against it until the card has sent them. The default holds only about 100.
constexpr int send_buffer_bytes = 4 << 20;

} // namespace

Result<PacketSocket> PacketSocket::open(const nw_port &port)
{
	PacketSocket made;
	const bool is_layer3 = port.flags & NW_PORT_LAYER3;
	made.port_ = &port;
	made.skipped_bytes_ = is_layer3 ? NW_ETHERNET_BYTES : 0;
	made.socket_ =
		Fd(socket(AF_PACKET, (is_layer3 ? SOCK_DGRAM : SOCK_RAW) | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (!made.socket_)
		return fail(ErrorKind::unavailable,
			    text("cannot open a packet socket: ", std::strerror(errno)));
	// The default size only loses more of a burst.
	(void)setsockopt(made.socket_.get(), SOL_SOCKET, SO_SNDBUFFORCE, &send_buffer_bytes,
			 sizeof(send_buffer_bytes));
	return made;
}

bool PacketSocket::send(std::span<const std::uint8_t> frame) const
{
	if (!socket_ || frame.size() < NW_ETHERNET_BYTES)
		return false;
	const sockaddr_ll address{
		.sll_family = AF_PACKET,
		.sll_protocol = reinterpret_cast<const nw_wire_ethernet *>(frame.data())->ethertype_be,
		.sll_ifindex = static_cast<int>(__atomic_load_n(&port_->ifindex, __ATOMIC_RELAXED))};
	frame = frame.subspan(skipped_bytes_);
	return sendto(socket_.get(), frame.data(), frame.size(), 0,
		      reinterpret_cast<const sockaddr *>(&address), sizeof(address)) > 0;
}

} // namespace neuwerk::dataplane
