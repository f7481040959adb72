// Starts the client side of a WebSocket on an established connection.
#pragma once

#include "base/websocket/tunnel.h"

namespace neuwerk::tunnel {

inline constexpr std::chrono::seconds handshake_limit{3};

void upgrade(boost::asio::io_context &io, std::unique_ptr<Carrier> carrier, const std::string &authority,
	     const std::string &target, Fd inner);

} // namespace neuwerk::tunnel
