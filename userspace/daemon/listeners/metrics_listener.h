// Serves /health, /ready and /metrics over plain HTTP, without authentication.
#pragma once

#include "api/http/server.h"

namespace neuwerk::daemon {

inline constexpr std::size_t metrics_connection_limit_count = 64; // More are closed at once.

// `answer` handles GET and HEAD of every path.
[[nodiscard]] Result<std::unique_ptr<api::Server>>
open_metrics_listener(const Endpoint &bind, std::function<api::Response(const std::string &path)> answer);

} // namespace neuwerk::daemon
