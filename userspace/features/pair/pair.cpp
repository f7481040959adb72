// Connects the election with flow sharing, and derives the checks `takeover` and `pair`.
#include "features/pair/pair.h"

#include "controller/host/floating_addresses.h"
#include "controller/modes/leaderless/leaderless_node.h"
#include "features/dns/dns.h"
#include "features/pair/cloud_ports.h"
#include "features/pair/own_address.h"
#include "features/pair/pair_setup.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration pair_update_period = std::chrono::milliseconds(100);
constexpr Duration handover_timeout = std::chrono::seconds(8),
		   route_handover_timeout = std::chrono::seconds(30);

bool has_member_up(const Links &links)
{
	return std::ranges::any_of(links.all(), [](const auto &link) {
		return std::ranges::count_if(link->members(), is_up) > 1;
	});
}

bool peer_can_serve(const PairStatus &status)
{
	return status.peer && status.peer->is_ready() && status.is_in_sync();
}

} // namespace

const ConfigSection Pair::config_section{pair_keys, check_pair};

Pair::Pair(Context &context, PolicyComponent &policy, FabricNode &fabric, LeaderlessNode &leaderless,
	   Dns &dns, Status &status)
    : context_(context), config_(context.config.of<PairConfig>()), policy_(policy.controller()),
      fabric_(fabric), leaderless_(leaderless), dns_(dns),
      has_takeover_check_(fabric.has_any() && admits_vrrp(context.config.dataplane)),
      relay_(context, fabric, dns), election_(context, policy_, status.monitor())
{
	if (config_.node == 0)
		return;
	if (has_route_takeover(context.config))
		routes_.emplace(context.config, all_floating_addresses(context.config), context.clock,
				context.now_ms);
	own_.set_node(config_.node);
	const auto settings = common_settings(context.config);
	own_.mutable_settings()->insert(settings.begin(), settings.end());
	leaderless_.set_pair_role(config_.node == 1, false);
	dns_.set_standby(true);
}

Result<> Pair::start(Phase phase)
{
	if (phase == Phase::restore && has_takeover_check_) {
		is_in_maintenance_ = context_.files.read(maintenance_path(context_.config)).has_value();
		const bool has_booted = context_.enforcer.generation() == 0;
		if (has_booted || config_.node != 0)
			after_start_.start(context_.clock.now(), has_booted ? TakeoverWait::link_timeout
									    : TakeoverWait::restart_timeout);
		if (config_.node != 0)
			election_.start();
		context_.loop.every(pair_update_period, [this] { update(); });
	}
	if (phase == Phase::serve && config_.node != 0)
		relay_.start();
	return {};
}

// Flows that start while neuwerkd is stopped are not shared, so the peer takes over first.
void Pair::stop()
{
	is_handing_over_ = context_.startup.is_serving && peer_can_serve(relay_.status());
	if (is_handing_over_)
		(void)await_standby();
	if (routes_)
		routes_->stop();
	relay_.stop();
	election_.stop();
}

void Pair::update()
{
	if (config_.node != 0)
		update_state();
	if (!after_start_.is_waiting())
		return;
	const PairStatus pair = relay_.status();
	missing_state_ = missing_records();
	if (missing_state_.empty() && config_.node != 0 && !pair.is_in_sync())
		missing_state_ = "the flows of the peer";
	after_start_.update(context_.clock.now(), own_.is_active() || missing_state_.empty(),
			    pair.sharing.received_flows());
}

void Pair::update_state()
{
	const PairStatus pair = relay_.status();
	// These wait for the fabric's thread, so a pair that is in sync does without them.
	const bool is_settled =
		pair.is_in_sync() && pair.peer->policy() == own_.policy() && election_.has_state();
	const bool is_peer_up = pair.peer || has_member_up(fabric_.links());
	const bool was_active = own_.is_active();
	const unsigned fault_weight = election_.fault_weight();
	own_.set_is_in_maintenance(is_in_maintenance_);
	election_.update({pair, is_peer_up, is_settled || missing_records().empty(),
			  is_in_maintenance_ || is_handing_over_, routes_ ? routes_->status().fault : ""},
			 own_);
	if (routes_ && !policy_.facts().empty())
		update_routes(pair);
	if (election_.fault_weight() < fault_weight && !own_.is_active())
		relay_.note_recovery();
	if (own_.is_active() != was_active) {
		log::info(was_active ? "pair: this node is the standby" : "pair: this node is active");
		leaderless_.set_pair_role(config_.node == 1, own_.is_active());
		dns_.set_standby(!own_.is_active());
	}
	// An older keepalived.conf follows /ready/dataplane instead of the priority.
	const bool is_eligible =
		own_.keepalived() == v1::PairState::OUTDATED
			? is_dataplane_ready_
			: own_.keepalived() == v1::PairState::RUNNING && election_.can_serve();
	own_.set_is_ready(is_eligible && election_.has_state() && !is_in_maintenance_ &&
			  !context_.startup.is_stopping);
	relay_.set_state(own_);
}

void Pair::update_routes(const PairStatus &pair)
{
	const takeover::HostPorts ports = host_ports_of(context_.config, policy_.facts());
	routes_->update(own_.is_active(), peer_report_of(pair), ports);
	const takeover::TakeoverStatus now = routes_->status();
	own_.set_has_routes(now.is_settled_here);
	own_.set_claim_id(now.claim_id);
	own_.mutable_route_targets()->Assign(now.own_targets.begin(), now.own_targets.end());
	own_.set_snat_address(config_.has_own_snat ? wire_address(ports.snat_address) : "");
}

std::string Pair::missing_records() const
{
	if (!context_.startup.is_serving)
		return "the start of neuwerkd";
	if (!has_member_up(fabric_.links()))
		return "an answer from the peer";
	if (std::ranges::any_of(fabric_.links().all(), &Link::is_catching_up))
		return "the blocks of the peer";
	const auto records = leaderless_.status();
	const PolicyStatus policy = policy_.status();
	const auto peer = relay_.status().peer;
	const bool has_peer_policy = peer && !own_.policy().empty() && peer->policy() == own_.policy();
	if (has_peer_policy)
		return {};
	// Two Raft members that differ may be in different clusters.
	const bool differs = peer && !peer->policy().empty() && context_.config.cluster;
	if (differs || !is_replicated_ || policy.enforced_revision != policy.revision ||
	    (records && !records->has_fetched_all()))
		return "the current policy";
	return {};
}

void Pair::add_checks(Checks &checks) const
{
	if (!has_takeover_check_)
		return;
	is_replicated_ =
		context_.startup.is_serving && std::ranges::none_of(checks, [](const Check &check) {
			return !check.ok && (check.name == "cluster" || check.name == "policy_replication");
		});
	checks.push_back({"takeover", !after_start_.is_waiting(),
			  after_start_.is_waiting() ? "waiting for " + missing_state_
						    : "this node may take the gateway address"});
	if (config_.node == 0)
		return;
	const PairStatus now = status_on_loop();
	checks.push_back({.name = "pair",
			  .ok = !is_in_maintenance_ && (own_.is_active() || election_.has_state()),
			  .detail = now.summary(),
			  .gating = false,
			  .is_warning = !now.warnings().empty()});
	is_dataplane_ready_ = is_ready(dataplane_checks(checks));
}

PairStatus Pair::shared_status() const
{
	PairStatus now = relay_.status();
	if (routes_)
		now.routes = routes_->status();
	return now;
}

PairStatus Pair::status_on_loop() const
{
	PairStatus now = shared_status();
	now.own.set_is_in_maintenance(is_in_maintenance_);
	now.hears_master = election_.hears_master();
	now.foreign_speaker = election_.foreign_speaker();
	if (!own_.is_active() && !election_.has_state() && now.is_in_sync())
		now.missing_records = missing_records();
	if (own_.is_active())
		now.missing_address = election_.missing_address();
	return now;
}

Result<PairStatus> Pair::status() const
{
	if (config_.node == 0)
		return fail(ErrorKind::not_found,
			    "this node is in no pair: see `neuwerkctl pair setup --help`");
	return context_.loop.call([this]() -> Result<PairStatus> {
		PairStatus now = status_on_loop();
		now.peer_setup = peer_setup_command(context_.config, policy_.facts());
		now.peer_endpoint = format_endpoint({config_.sync_peer, PairConfig::fabric_port});
		return now;
	});
}

bool Pair::await_standby() const
{
	const Duration timeout = routes_ ? route_handover_timeout : handover_timeout;
	for (const Instant until = context_.clock.now() + timeout; context_.clock.now() < until;
	     std::this_thread::sleep_for(pair_update_period))
		if (const PairStatus now = relay_.status(); !now.own.is_active() && now.peer &&
							    now.peer->is_active() &&
							    (!routes_ || now.peer->has_routes()))
			return true;
		else if (now.peer && !now.peer->is_ready() && is_handing_over_) // It is stopping too.
			break;
	return false;
}

Result<> Pair::hand_over()
{
	const auto now = NW_TRY(status());
	if (!peer_can_serve(now))
		return fail(ErrorKind::conflict, "the peer cannot take over: " + now.summary());
	const std::lock_guard lock(maintenance_mutex_);
	NW_TRY(write_whole(context_.files, maintenance_path(context_.config), ""));
	is_in_maintenance_ = true;
	if (await_standby())
		return {};
	if (routes_)
		return fail(ErrorKind::conflict,
			    "this node is in maintenance, but the routes have not moved to the peer: " +
				    shared_status().summary());
	return fail(ErrorKind::conflict, "this node is in maintenance, but the peer has not taken over: "
					 "check keepalived on both nodes");
}

Result<> Pair::resume()
{
	if (routes_)
		routes_->forget_refusals();
	const std::lock_guard lock(maintenance_mutex_);
	NW_TRY(context_.files.remove(maintenance_path(context_.config)));
	NW_TRY(context_.files.sync_directory(context_.config.paths.state));
	is_in_maintenance_ = false;
	return {};
}

void Pair::add_routes(api::Routes &routes, api::Services &services)
{
	add_pair_routes(routes, *this);
	if (config_.node != 0)
		services.pair_status = [this] { return status().value_or(PairStatus()).json(); };
}

void Pair::add_metrics(MetricsPage &page) const
{
	if (config_.node != 0)
		shared_status().add_metrics(page);
}

} // namespace neuwerk::daemon
