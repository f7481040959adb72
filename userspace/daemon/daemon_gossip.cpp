// This daemon in the Fabric plane: blocks before the first packet, fabrics before the first request.
#include "daemon/daemon.h"

#include "daemon/gossip/gossip.h"

namespace neuwerk::daemon {

void Daemon::restore_blocks()
{
	gossip_ = Gossip::restore({.config = config_,
				   .files = files_,
				   .now_ms = [this] { return agreed_ms(); },
				   .set_blocks =
					   [this](std::span<const dataplane::Block> blocks) {
						   return enforcer_->set_blocks(blocks);
					   },
				   .release = NW_VERSION});
}

void Daemon::join_fabrics()
{
	gossip_->join({*store_, sealing_, *identity_, node_id_, membership_.get()});
}

Result<std::unique_ptr<api::Server>> Daemon::start_server(api::ServerOptions options, api::Routes routes)
{
	options.routing = gossip_->routing();
	return api::Server::start(options, std::move(routes),
				  [this](const identity::Credentials &credentials) {
					  return gossip_->authenticate(credentials);
				  });
}

void Daemon::serve_other_nodes(api::Server &server)
{
	gossip_->serve_routed(server);
	if (membership_)
		membership_->serve_forwarded(&server);
}

void Daemon::add_gossip(api::Services &services)
{
	services.fabrics = gossip_.get();
}

void Daemon::add_gossip(std::vector<Check> &checks) const
{
	if (!is_serving_)
		return;
	for (const Gossip::Health &health : gossip_->health())
		checks.push_back({health.name, health.is_ok,
				  health.warning.empty() ? "joined" : health.warning, true,
				  health.is_ok && !health.warning.empty()});
}

std::string Daemon::gossip_metrics() const
{
	MetricsPage page;
	if (is_serving_)
		gossip_->add_metrics(page);
	return page.text();
}

void Daemon::drain_gossip()
{
	if (gossip_)
		gossip_->drain();
}

void Daemon::stop_gossip()
{
	if (gossip_)
		gossip_->stop();
}

} // namespace neuwerk::daemon
