// Answers API requests with 503 and a reason until the store is open. /health and /ready work as usual.
#pragma once

#include "api/http/server.h"
#include "features/status/node_monitor.h"

namespace neuwerk::daemon {

// Serves the local socket, and names the startup tasks that are being retried. Returns nullptr on failure.
[[nodiscard]] std::unique_ptr<api::Server> open_start_listener(const std::string &socket, NodeMonitor &node);

// Answers with `options.closed`. If HTTPS cannot be served, it serves only the local socket.
[[nodiscard]] std::unique_ptr<api::Server> open_refusing_listener(api::ServerOptions options,
								  NodeMonitor &node);

// Closes a listener, if any, during the start. The event loop runs meanwhile, because open requests need it.
void close_listener(EventLoop &loop, std::unique_ptr<api::Server> listener);

} // namespace neuwerk::daemon
