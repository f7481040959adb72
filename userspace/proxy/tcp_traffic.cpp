// Adds the size of the headers to the payload that TCP_INFO counts.
#include "proxy/tcp_traffic.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>

namespace neuwerk::proxy {

TcpTraffic traffic_of(int socket, bool is_ipv4)
{
	constexpr std::uint64_t ipv4_frame_bytes = 54, ipv6_frame_bytes = 74, timestamp_bytes = 12;
	tcp_info info{};
	socklen_t size = sizeof info;
	if (getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
		return {};
	const std::uint64_t header_bytes = (is_ipv4 ? ipv4_frame_bytes : ipv6_frame_bytes) +
					   (info.tcpi_options & TCPI_OPT_TIMESTAMPS ? timestamp_bytes : 0);
	return {info.tcpi_segs_out,
		info.tcpi_bytes_sent + info.tcpi_segs_out * header_bytes,
		info.tcpi_segs_in,
		info.tcpi_bytes_received + info.tcpi_segs_in * header_bytes,
		std::min(info.tcpi_last_data_sent, info.tcpi_last_data_recv),
		info.tcpi_bytes_sent};
}

} // namespace neuwerk::proxy
