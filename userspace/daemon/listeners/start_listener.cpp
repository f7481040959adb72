// Builds the listeners that replace the API during the start.
#include "daemon/listeners/start_listener.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/component/startup.h"

namespace neuwerk::daemon {

namespace {

api::Routes probe_routes(NodeMonitor &node)
{
	api::Routes routes;
	for (const std::string_view path : {"/health", "/ready", "/ready/dataplane"}) {
		routes.push_back({api::Method::get, path, api::Access::open, api::Reads::no_body});
		routes.back().handle = [&node](const api::Call &call) {
			return node.answer_http(call.request.path);
		};
	}
	return routes;
}

api::Response starting_response(const NodeMonitor &node)
{
	const std::string why = node.pending_tasks();
	api::Response response =
		api::error_response(503, text("neuwerkd is starting", why.empty() ? "" : ": ", why));
	response.headers.emplace_back("retry-after", "1");
	return response;
}

} // namespace

std::unique_ptr<api::Server> open_start_listener(const std::string &socket, NodeMonitor &node)
{
	api::Routes routes = probe_routes(node);
	for (const api::Method method : {api::Method::get, api::Method::put, api::Method::post,
					 api::Method::patch, api::Method::erase}) {
		routes.push_back({method, api::any_path, api::Access::open, api::Reads::policy_body});
		routes.back().handle = [&node](const api::Call &) { return starting_response(node); };
	}
	return api::Server::start({.unix_socket = socket}, std::move(routes), api::Authenticate())
		.value_or(nullptr);
}

std::unique_ptr<api::Server> open_refusing_listener(api::ServerOptions options, NodeMonitor &node)
{
	auto server = api::Server::start(options, probe_routes(node), api::Authenticate());
	if (server || !options.bind)
		return std::move(server).value_or(nullptr);
	log::warning(text("the API does not answer: ", server.error().what));
	options.bind.reset();
	return open_refusing_listener(std::move(options), node);
}

void close_listener(EventLoop &loop, std::unique_ptr<api::Server> listener)
{
	if (listener)
		run_blocking(loop, [&] { listener->stop(); });
}

} // namespace neuwerk::daemon
