// Derives the checks `takeover` and `pair`, through which keepalived moves the addresses.
#include "features/pair/pair.h"

#include "controller/host/floating_addresses.h"
#include "controller/modes/leaderless/leaderless_node.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration pair_update_period = std::chrono::milliseconds(100);
constexpr Duration handover_timeout = std::chrono::seconds(8);

bool has_address(const Facts &ports, const Address &address)
{
	return std::ranges::any_of(ports, [&](const DataPortState &port) {
		return std::ranges::count(address.is_ipv4() ? port.addresses : port.ipv6_addresses, address,
					  &PortAddress::address) != 0;
	});
}

bool peer_can_serve(const PairStatus &status)
{
	return status.peer && status.peer->is_ready() && status.is_in_sync();
}

} // namespace

const ConfigSection Pair::config_section{read_pair, explain_pair};

Pair::Pair(Context &context, PolicyComponent &policy, FabricNode &fabric, LeaderlessNode &leaderless,
	   Dns &dns)
    : context_(context), config_(context.config.of<PairConfig>()), policy_(policy.controller()),
      fabric_(fabric), leaderless_(leaderless),
      has_takeover_check_(fabric.has_any() && admits_vrrp(context.config.dataplane)),
      relay_(context, fabric, dns)
{
}

Result<> Pair::start(Phase phase)
{
	if (phase == Phase::restore && has_takeover_check_) {
		is_in_maintenance_ = context_.files.read(maintenance_path()).has_value();
		const bool has_booted = context_.enforcer.generation() == 0;
		if (has_booted || config_.node != 0)
			after_start_.start(context_.clock.now(), has_booted ? TakeoverWait::link_timeout
									    : TakeoverWait::restart_timeout);
		context_.loop.every(pair_update_period, [this] { update(); });
	}
	if (phase == Phase::serve && config_.node != 0)
		relay_.start();
	return {};
}

// Flows that start while neuwerkd is stopped are not shared, so the peer takes over first.
void Pair::stop()
{
	if (context_.startup.is_serving && peer_can_serve(relay_.status()))
		(void)await_standby();
	relay_.stop();
}

void Pair::update()
{
	const Instant now = context_.clock.now();
	if (config_.node != 0 && ports_ != policy_.facts()) {
		ports_ = policy_.facts();
		const bool is_active =
			std::ranges::any_of(config_.inside_addresses, [this](const Address &each) {
				return has_address(ports_, each);
			});
		if (std::exchange(is_active_, is_active) != is_active)
			log::info(is_active ? "pair: this node is active" : "pair: this node is the standby");
		after_link_change_.start(now, TakeoverWait::link_timeout);
	}
	relay_.set_state(is_active_, is_ready_, is_in_maintenance_);
	if (!after_start_.is_waiting() && !after_link_change_.is_waiting())
		return;
	missing_state_ = missing_state();
	for (TakeoverWait *wait : {&after_start_, &after_link_change_})
		wait->update(now, is_active_ || missing_state_.empty(),
			     relay_.status().sharing.received_flows());
}

std::string Pair::missing_state() const
{
	if (!context_.startup.is_serving)
		return "the start of neuwerkd";
	const auto links = fabric_.links().all();
	if (std::ranges::none_of(links, [](const auto &link) {
		    return std::ranges::count_if(link->members(), is_up) > 1;
	    }))
		return "an answer from the peer";
	if (std::ranges::any_of(links, &Link::is_catching_up))
		return "the blocks of the peer";
	const auto records = leaderless_.status();
	const PolicyStatus policy = policy_.status();
	if (!is_replicated_ || policy.enforced_revision != policy.revision ||
	    (records && !records->has_fetched_all()))
		return "the current policy";
	return config_.node == 0 || relay_.status().is_in_sync() ? "" : "the flows of the peer";
}

void Pair::add_checks(Checks &checks) const
{
	if (!has_takeover_check_)
		return;
	is_replicated_ =
		context_.startup.is_serving && std::ranges::none_of(checks, [](const Check &check) {
			return !check.ok && (check.name == "cluster" || check.name == "policy_replication");
		});
	const std::string waiting = "waiting for " + missing_state_;
	checks.push_back({"takeover", !after_start_.is_waiting(),
			  after_start_.is_waiting() ? waiting : "this node may take the gateway address"});
	if (config_.node == 0)
		return;
	const PairStatus now = status_on_loop();
	checks.push_back({.name = "pair",
			  .ok = !is_in_maintenance_ && !after_link_change_.is_waiting(),
			  .detail = now.summary() + (after_link_change_.is_waiting() ? "; " + waiting : ""),
			  .gating = false,
			  .is_warning = !now.warnings().empty()});
	is_ready_ = is_ready(dataplane_checks(checks));
}

PairStatus Pair::status_on_loop() const
{
	PairStatus now = relay_.status();
	now.own.set_is_in_maintenance(is_in_maintenance_);
	for (const auto &addresses : {config_.inside_addresses, floating_outside_addresses(context_.config)})
		for (const Address &address : addresses)
			if (is_active_ && !has_address(ports_, address))
				now.missing_address = format_address(address);
	return now;
}

Result<PairStatus> Pair::status() const
{
	if (config_.node == 0)
		return fail(ErrorKind::not_found,
			    "this node is in no pair: see `neuwerkctl pair setup --help`");
	return context_.loop.call([this]() -> Result<PairStatus> { return status_on_loop(); });
}

std::string Pair::maintenance_path() const
{
	return context_.config.paths.state + "/pair-maintenance";
}

bool Pair::await_standby() const
{
	for (const Instant until = context_.clock.now() + handover_timeout; context_.clock.now() < until;
	     std::this_thread::sleep_for(pair_update_period))
		if (const PairStatus now = relay_.status();
		    !now.own.is_active() && now.peer && now.peer->is_active())
			return true;
	return false;
}

Result<> Pair::hand_over()
{
	const auto now = status();
	if (!now)
		return tl::unexpected(now.error());
	if (!peer_can_serve(*now))
		return fail(ErrorKind::conflict, "the peer cannot take over: " + now->summary());
	const std::lock_guard lock(maintenance_mutex_);
	if (auto saved = write_whole(context_.files, maintenance_path(), ""); !saved)
		return saved;
	is_in_maintenance_ = true;
	if (await_standby())
		return {};
	return fail(ErrorKind::conflict, "this node is in maintenance, but the peer has not taken over: "
					 "check keepalived on both nodes");
}

Result<> Pair::resume()
{
	const std::lock_guard lock(maintenance_mutex_);
	return context_.files.remove(maintenance_path())
		.and_then([this] { return context_.files.sync_directory(context_.config.paths.state); })
		.map([this] { is_in_maintenance_ = false; });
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
		relay_.status().add_metrics(page);
}

} // namespace neuwerk::daemon
