// Connects the parts of the fabric node, starts and stops them, and reports their state.
#include "fabric/node/fabric_node.h"

#include "base/printable.h"
#include "base/text.h"
#include "cluster/node/cluster_node.h"
#include "component/context.h"
#include "component/metrics_page.h"

#include <boost/asio/ip/host_name.hpp>

namespace neuwerk::daemon {

FabricNode::FabricNode(Context &context, ClusterNode &cluster)
    : context_(context), cluster_(cluster), directory_(context.config.paths.state + "/fabric"),
      event_log_(directory_, context.now_ms), events_(links_, event_log_),
      caches_(context.config.gossip.caches, links_), key_rotation_(links_, messages_),
      router_(context.config.gossip.routing_fabric, links_, messages_)
{
}

Result<> FabricNode::start(Phase phase)
{
	if (phase == Phase::restore)
		event_log_.start();
	if (phase == Phase::connect)
		connect();
	return {};
}

void FabricNode::connect()
{
	const GossipConfig &config = context_.config.gossip;
	const std::string name = config.node_name.empty() ? boost::asio::ip::host_name() : config.node_name;
	const fabric::Settings settings{.name = name.substr(0, fabric::label_limit_bytes),
					.zone = config.zone,
					.release = context_.version};
	std::vector<std::string> directories{config.secrets_directory};
	if (const char *credentials = secure_getenv("CREDENTIALS_DIRECTORY")) // systemd's LoadCredential=
		directories.insert(directories.begin(), credentials);
	caches_.start(settings);
	if (has_any())
		messages_.start();
	links_.start(config.fabrics,
		     {.settings = settings,
		      .secrets = {context_.files, std::move(directories), secure_getenv, cluster_.store(),
				  cluster_.sealing()},
		      .directory = directory_,
		      .node_id = cluster_.node_id(),
		      .saved_events = std::bind_front(&EventLog::records, &event_log_),
		      .on_saved_event = std::bind_front(&EventLog::append, &event_log_, ""),
		      .on_event = std::bind_front(&FabricEvents::receive, &events_),
		      .on_direct = std::bind_front(&DirectMessages::receive, &messages_),
		      .on_behind = std::bind_front(&KeyRotation::send_primary, &key_rotation_)});
}

void FabricNode::cancel_requests()
{
	links_.cancel_catching_up();
	messages_.cancel_requests();
}

void FabricNode::stop()
{
	cancel_requests();
	messages_.stop();
	links_.stop();
	event_log_.stop();
}

bool FabricNode::has_any() const
{
	return !context_.config.gossip.fabrics.empty();
}

Result<> FabricNode::check_connected() const
{
	return links_.is_started() ? Result<>() : fail(ErrorKind::unavailable, "this node serves no fabric");
}

api::StateRouting FabricNode::routing()
{
	if (!has_any())
		return {};
	return {std::bind_front(&RequestRouter::locate, &router_),
		std::bind_front(&RequestRouter::route, &router_)};
}

void FabricNode::serve_routed(api::Server &server)
{
	router_.set_server(server);
}

FabricStatus FabricNode::status() const
{
	if (!links_.is_started())
		return {};
	FabricStatus status{signer_of(cluster_.sealing()).public_key, {}, event_log_.faults()};
	for (const auto &link : links_.all()) {
		status.fabrics.push_back({*link, link->view()});
		for (const std::string &warning : status.fabrics.back().view.warnings)
			status.warnings.push_back(
				printable(text("fabric ", link->config().name, ": ", warning)));
	}
	return status;
}

void FabricNode::add_checks(Checks &checks) const
{
	if (!context_.startup.is_serving)
		return;
	for (const auto &link : links_.all()) {
		const Link::View view = link->view();
		const std::string name = "fabric:" + link->config().name;
		const bool is_ok = !link->config().is_required || (view.fault.empty() && !view.is_alone);
		if (links_.is_catching_up() && link->is_catching_up())
			checks.push_back({name, false,
					  "fetching recent revocations and blocks from the other members"});
		else if (view.warnings.empty())
			checks.push_back({name, is_ok, "joined"});
		else
			checks.push_back({.name = name,
					  .ok = is_ok,
					  .detail = view.warnings.front(),
					  .is_warning = is_ok});
	}
}

void FabricNode::add_metrics(MetricsPage &page) const
{
	if (!context_.startup.is_serving || !has_any())
		return;
	add_fabric_metrics(page, status());
	page.family("fabric_events_total", MetricType::counter, "Events emitted or received");
	for (const auto &[name, count] : events_.counts())
		page.add(static_cast<double>(count), {{"topic", name}});
}

void FabricNode::add_support_files(std::vector<SupportFile> &files)
{
	if (has_any())
		files.push_back({"system/http/fabrics.json", [this] { return status_json(status()); }});
}

} // namespace neuwerk::daemon
