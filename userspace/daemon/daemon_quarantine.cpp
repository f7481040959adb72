// A start without records: damaged ones that no other member has (spec/cluster.md F11), or none that can be
// opened yet. Packets go on under the copy of the last policy, and whoever asks for anything else is told
// what is wrong and what helps.
#include "base/log.h"
#include "base/text.h"
#include "daemon/daemon.h"

#include <mutex>
#include <utility>

namespace neuwerk::daemon {

namespace {

// What load balancers ask: they must not take this node for a ready one at either listener.
api::Routes probes(Node &node)
{
	api::Routes routes;
	for (const std::string_view path : {"/health", "/ready", "/ready/dataplane"})
		routes.push_back(
			{.method = api::Method::get,
			 .path = path,
			 .access = api::Access::open,
			 .reads = api::Reads::no_body,
			 .documentation = {.tag = "Diagnostics", .summary = "As on the metrics listener"},
			 .handle = [&node, path](const api::Call &) {
				 HttpReply reply = node.answer_http(std::string(path));
				 return api::Response{.status = reply.status, .body = std::move(reply.body)};
			 }});
	return routes;
}

} // namespace

void Daemon::serve_without_records(const std::string &why)
{
	const std::string closed =
		text("the records of this node are ", is_quarantined_ ? "damaged: " : "not open yet: ", why);
	if (is_quarantined_) {
		log::error(text(why, "; until then the last policy stays active and writes are refused"));
		const std::lock_guard lock(damage_mutex_);
		damage_ = why;
	}
	if (api_ && closed_ == closed)
		return;
	closed_ = closed;
	api_.reset();
	api::ServerOptions options;
	options.unix_socket = config_.paths.socket;
	options.closed = closed;
	const auto nobody = [](const auto &) -> Result<identity::Subject> {
		return fail(ErrorKind::unavailable, "no records");
	};
	const auto local_options = options;
	const auto listeners = find_listeners();
	if (listeners) {
		const api::TlsMaterial material = api::tls_material_of(tls_options(*listeners));
		options.bind = listeners->http;
		options.certificate_path = material.certificate_path;
		options.key_path = material.key_path;
	}
	auto server = api::Server::start(options, probes(node_), nobody);
	if (!server && listeners) {
		log::warning(text("the API does not answer: ", server.error().what));
		server = api::Server::start(local_options, probes(node_), nobody);
	}
	if (server)
		api_ = std::move(*server);
}

} // namespace neuwerk::daemon
