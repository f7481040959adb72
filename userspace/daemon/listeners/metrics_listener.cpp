// Configures the HTTP server as the metrics listener.
#include "daemon/listeners/metrics_listener.h"

namespace neuwerk::daemon {

Result<std::unique_ptr<api::Server>>
open_metrics_listener(const Endpoint &bind, std::function<api::Response(const std::string &path)> answer)
{
	const api::ServerLimits limits{.body_bytes = 64 << 10,
				       .connection_count = metrics_connection_limit_count,
				       .worker_count = 1,
				       .body = std::chrono::seconds(15),
				       .idle = std::chrono::seconds(15)};
	api::Route route{api::Method::get, api::any_path, api::Access::open, api::Reads::no_body};
	route.handle = [answer = std::move(answer)](const api::Call &call) {
		return answer(call.request.path);
	};
	return api::Server::start({.bind = bind, .limits = limits, .is_plain = true, .is_for_metrics = true},
				  {route}, api::Authenticate());
}

} // namespace neuwerk::daemon
