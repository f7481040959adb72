// Sets the receive buffer of a UDP socket for DNS.
#pragma once

namespace neuwerk::names {

// The size may exceed net.core.rmem_max, which needs CAP_NET_ADMIN or the helper.
void enlarge_receive_buffer(int socket, bool is_listener);

} // namespace neuwerk::names
