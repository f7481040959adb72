// This daemon in the Distribution plane: its role, what readiness and metrics say of it, the admin listener.
#include "daemon/daemon.h"

#include "base/text.h"
#include "daemon/daemon_clock.h"
#include "daemon/fleet/fleet.h"
#include "daemon/recovery/offline.h"

#include <filesystem>

namespace neuwerk::daemon {

namespace {

std::uint64_t denied_packets(const dataplane::VerdictCounts &counts)
{
	return counts[NW_VERDICT_denied_by_rule].packets + counts[NW_VERDICT_denied_by_group].packets +
	       counts[NW_VERDICT_denied_by_default].packets + counts[NW_VERDICT_dropped_flow_denied].packets;
}

Check distribution_check(const std::string &fault, const std::string &warning, const char *otherwise)
{
	return {.name = "distribution",
		.ok = fault.empty(),
		.detail = !fault.empty()     ? fault
			  : !warning.empty() ? warning
					     : otherwise,
		.is_warning = !warning.empty()};
}

} // namespace

void Daemon::subscribe()
{
	const auto vitals = [this] {
		auto read =
			policies_
				.with_controller(
					[this](PolicyController &controller) -> Result<distribution::Vitals> {
						return distribution::Vitals{
							.rules = controller.rule_count(),
							.denied_total =
								denied_packets(enforcer_->xdp_verdicts()) +
								denied_packets(enforcer_->poller_verdicts())};
					})
				.value_or(distribution::Vitals());
		if (is_serving_ && has_ports())
			read.active_connections = poller_.status().value_or(v1::StatusReply()).active_flows();
		return read;
	};
	policies_.open_for_data_plane();
	subscription_ = std::make_shared<Subscription>(Subscription::Parts{.config = config_,
									   .files = files_,
									   .policies = policies_,
									   .clock = clock_,
									   .now_ms = unix_ms,
									   .vitals = vitals,
									   .version = NW_VERSION});
}

// A control plane that no other member can reach is a cluster of one, and nobody has to think of a token.
Result<> Daemon::provide_token()
{
	const ClusterConfig &cluster = *config_.cluster;
	std::error_code unused;
	if (!config_.publication || !cluster.bind.address.is_loopback() || !cluster.join_seeds.empty() ||
	    std::filesystem::exists(cluster.token_path, unused) ||
	    std::filesystem::exists(cluster.data_directory + "/tls/node.crt", unused))
		return {};
	return add_bootstrap_token(files_, cluster.token_path, "first", unix_ms()).map([&] {
		log::info(text("bootstrap token: ", cluster.token_path,
			       ": created; keep a copy, because restoring a backup requires it"));
	});
}

void Daemon::open_control_plane()
{
	control_plane_ = std::make_shared<ControlPlane>(
		ControlPlaneParts{.config = config_,
				  .store = *store_,
				  .cluster = *membership_,
				  .policies = policies_,
				  .clock = clock_,
				  .now_ms = [this] { return agreed_ms(); },
				  .sealing = sealing_,
				  .cluster_id = membership_->identity().cluster_id,
				  .epoch = membership_->identity().epoch,
				  .version = NW_VERSION});
}

void Daemon::stop_distribution()
{
	if (control_plane_)
		control_plane_->stop();
	if (subscription_)
		subscription_->stop();
}

void Daemon::add_distribution(api::Services &services)
{
	services.control_plane = control_plane_.get();
	if (subscription_)
		services.data_plane_status = [this] { return subscription_->status_json(); };
	services.reload = [this] { return policies_.writer().call([this] { return reload(); }); };
}

void Daemon::add_distribution(std::vector<Check> &checks) const
{
	if (const Publisher *publisher = control_plane_ ? control_plane_->publisher() : nullptr)
		checks.push_back(
			distribution_check(publisher->fault(), publisher->warning(), "serving data planes"));
	if (!subscription_)
		return;
	const Subscription::Health health = subscription_->health();
	for (Check &check : checks) {
		if (check.name == "draining" && health.is_draining)
			check = {check.name, false,
				 "instance is draining: until `neuwerkctl nodes drain --undo`"};
		if (check.name == "policy_ready" && !health.has_config)
			check = {check.name, false,
				 "policy store not initialized: the boot policy is active"};
		if (check.detail == "standalone")
			check.detail = "data plane";
	}
	checks.push_back(distribution_check(health.fault, health.warning, "connected"));
}

std::string Daemon::distribution_metrics() const
{
	MetricsPage page;
	if (is_serving_ && control_plane_ && control_plane_->publisher())
		control_plane_->publisher()->listener().add_metrics(page);
	if (is_serving_ && subscription_)
		subscription_->add_metrics(page);
	return page.text();
}

// Tried by the loop until it works, from when the API is served.
void Daemon::open_admin_listener()
{
	if (!config_.admin || admin_api_ || !is_serving_ || !api_ || is_stopping_)
		return;
	const AdminConfig &admin = *config_.admin;
	const api::TlsMaterial material = api::tls_material_of(tls_options({}));
	api::ServerOptions options = server_options();
	options.unix_socket.clear();
	options.bind = admin.bind;
	options.is_plain = !admin.has_tls;
	options.certificate_path = material.certificate_path;
	options.key_path = material.key_path;
	api::Routes routes = api::all_routes(*services_);
	if (admin.bind.address.is_loopback())
		api::open_distribution_reads(routes, *services_);
	auto server = start_server(options, std::move(routes));
	if (!server)
		return (void)unfinished_.failed("admin listener", server.error().what);
	unfinished_.done("admin listener");
	admin_api_ = std::move(*server);
}

} // namespace neuwerk::daemon
