// Everything that lives as long as neuwerkd serves.
#include "daemon/daemon.h"

#include "base/address.h"
#include "base/log.h"
#include "base/text.h"
#include "daemon/daemon_clock.h"
#include "daemon/diagnosis/metrics.h"
#include "daemon/host/gateway_probe.h"
#include "daemon/host/host.h"

#include <csignal>
#include <utility>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// How often deadlines, retries and the copy on disk are looked at.
constexpr auto control_period = 200ms;
// Load balancers see /ready say no before the listeners close (spec/http-api §1.1).
constexpr auto drain_pause = 250ms;

} // namespace

Daemon::Daemon(const std::string &config_path, const Config &config, std::unique_ptr<Enforcer> enforcer,
	       StandingPoller &poller, Notify &notify)
    : config_path_(config_path), config_(config), notify_(notify), enforcer_(std::move(enforcer)),
      copy_(files_, config.paths.state),
      control_({.enforcer = *enforcer_,
		.copy = copy_,
		.files = files_,
		.generations = generations_,
		.clock = clock_,
		.now_ms = [this] { return agreed_ms(); },
		.leads = [this] { return !membership_ || membership_->standing().leads; },
		.wait_for = [this](const auto &answer) { return policies_.writer().wait_for(answer); },
		.flip = std::bind_front(&Daemon::carry_grants_over, this),
		.aside = [this](auto work) { policies_.writer().aside(std::move(work)); }}),
      policies_(loop_, control_), standing_poller_(poller), supervisor_(poller.supervisor),
      poller_(config.paths.run + "/dataplane.sock"),
      node_({.loop = loop_,
	     .control = control_,
	     .enforcer = *enforcer_,
	     .generations = generations_,
	     .poller = poller_,
	     .events = events_,
	     .read_facts = [this] { return facts_of(config_.dataplane); },
	     .poller_restarts = [this] { return supervisor_.restart_count(); },
	     .add_numbers = [this](Numbers &numbers) { add_numbers(numbers); },
	     .cluster = [this] { return standing_in_cluster(); },
	     .policy_counts = [this] { return policies_.counts(); },
	     .storage = [this] { return storage_facts(); },
	     .routes = probed_routes(),
	     .has_ports = has_ports(),
	     .add_checks =
		     [this](std::vector<Check> &checks) {
			     add_distribution(checks);
			     add_gossip(checks);
			     add_dns(checks);
		     },
	     .more_metrics = [this] { return distribution_metrics() + gossip_metrics() + dns_metrics(); }}),
      backups_(config.paths.state, std::uint64_t{config.free_space_min_mib} << 20)
{
	compare_with_boot();
}

Daemon::~Daemon()
{
	events_.close();
	loop_.close(); // whoever waits for an answer gets one
	if (closing_.joinable())
		closing_.join();
	stop_dns();
	stop_gossip();
	stop_distribution();
	if (membership_)
		membership_->stop(); // its threads ask the listeners
	if (catching_up_.joinable())
		catching_up_.join(); // the engine has answered it
	policies_.writer().finish(); // a reload still asks the listeners
	control_.finish_copy();
}

void Daemon::serve()
{
	loop_.run();
	log::info("stopped; forwarding continues under the last published policy");
}

// First of all: a signal during the start waits for the loop instead of killing the process.
void Daemon::connect_signals()
{
	loop_.on_signal(SIGHUP, [this] { policies_.writer().post([this] { (void)reload(); }); });
	loop_.on_signal(SIGTERM, [this] { on_stop(); });
	loop_.on_signal(SIGINT, [this] { on_stop(); });
}

void Daemon::connect_rest()
{
	loop_.every(control_period, [this] {
		policies_.tick();
		compare_with_members();
		settings_->look();
	});
	if (has_ports())
		poller_.watch(
			[this] {
				return events_.is_read() || observer_->is_tapped()
					       ? dataplane::FlowEvents::each
					       : dataplane::FlowEvents::counted;
			},
			std::bind_front(&Daemon::on_event, this));
	observation_->start();
	remember_in_boot();
}

void Daemon::on_event(v1::Event event, std::uint64_t count)
{
	name_event(event, generations_);
	node_.on_event(event, count);
	tally_.on_event(event, count);
	observer_->on_event(event, count);
	if (events_.is_read())
		event.set_hostname(name_of(parse_address(event.destination_address()).value_or(Address())));
	events_.publish(event);
}

Result<PolicyWritten> Daemon::reload_policy()
{
	if (config_.subscription)
		return fail(ErrorKind::forbidden, api::ask_the_control_plane);
	if (!is_serving_)
		return fail(ErrorKind::unavailable,
			    is_quarantined_ ? "the records are damaged" : "neuwerkd is starting");
	const auto fresh = read_config(files_, config_path_, config_.flags);
	return fresh ? control_.reload(*fresh) : tl::unexpected(fresh.error());
}

Result<PolicyWritten> Daemon::reload()
{
	auto applied = reload_policy();
	if (!applied) {
		log::error(text("reload refused, nothing changed: ", applied.error().what));
		return applied;
	}
	for (const std::string &warning : applied->warnings)
		log::warning(warning);
	if (api_)
		if (const auto reloaded = api_->reload_certificate(); !reloaded)
			log::error(reloaded.error().what);
	log::info(
		"reloaded the policy section and the certificate; other sections take effect with a restart");
	return applied;
}

// /ready says no; a moment later the listeners close. The poller stays: the next neuwerkd takes it over, and
// until then it serves new connections as XDP does the others.
void Daemon::on_stop()
{
	if (std::exchange(is_stopping_, true) || !(is_serving_ || is_quarantined_))
		return; // start() sees it
	notify_.stopping();
	node_.drain();
	if (membership_)
		membership_->hand_over(); // before the listeners close: writes go on elsewhere at once
	loop_.after(drain_pause, [this] {
		events_.close();
		// Requests under way still ask the loop: it must not wait for them.
		closing_ = std::thread([this] { close_listeners(); });
	});
}

void Daemon::close_listeners()
{
	metrics_.reset();
	drain_gossip();
	for (const auto &server : {&api_, &local_api_, &admin_api_})
		if (*server)
			(*server)->stop();
	stop_dns();
	stop_gossip();
	stop_distribution();
	if (observation_)
		observation_->stop();
	if (membership_)
		membership_->stop();
	loop_.stop();
}

} // namespace neuwerk::daemon
