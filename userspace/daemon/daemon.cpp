// Runs the phases of the start, and the shutdown.
#include "daemon/daemon.h"

#include "base/log.h"
#include "base/text.h"
#include "base/version/version.h"
#include "daemon/listeners/listeners.h"
#include "daemon/start_failures.h"
#include "controller/supervision/notify.h"
#include "features/balancer/drain.h"

#include <csignal>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// `systemctl start` returns after this time, so that a boot never waits for a disk, a lease or a peer.
constexpr auto ready_timeout = 10s;
constexpr auto notify_period = 1s;
constexpr auto attach_period = 2ms;
// Load balancers see /ready fail for this long before the listeners close.
constexpr auto drain_pause = 250ms;

// Exists from a planned stop until the end of the next start. neuwerk-announce keeps the route meanwhile.
std::string stop_marker(const Config &config)
{
	return config.paths.socket + ".stopped";
}

} // namespace

Daemon::Daemon(const std::string &config_path, const Config &config, Enforcer &enforcer,
	       StandingPoller &poller, Notify &notify)
    : context_{config, config_path, build_version, files_, clock_,
	       loop_,  enforcer,    poller,        notify, *registry_},
      core_(create_components(*registry_, context_))
{
}

Daemon::~Daemon()
{
	loop_.close(); // Threads that wait for the loop get an answer.
	stopping_ = {};
	registry_.reset(); // The components use the context until they are destroyed.
}

Result<> Daemon::run()
{
	for (const int number : {SIGTERM, SIGINT})
		loop_.on_signal(number, [this] { on_stop_signal(); });
	loop_.every(notify_period, [this] { notify_systemd(); });
	loop_.after(ready_timeout, [this] { context_.notify.ready(); });
	if (const auto started = start(); !started)
		return context_.startup.is_stopping ? Result<>() : started;
	has_started_ = true;
	(void)files_.remove(stop_marker(context_.config));
	if (context_.startup.is_stopping)
		shut_down();
	else
		(void)loop_.post([this] { notify_systemd(); });
	(void)loop_.post([this] { attach_programs(); });
	loop_.run();
	NW_TRY(attached_);
	log::info("stopped; forwarding continues under the last published policy");
	return {};
}

Result<> Daemon::start()
{
	NW_TRY(registry_->start(Phase::enforce));
	NW_TRY(open_records());
	return context_.startup.is_quarantined ? Result<>() : registry_->start(Phase::serve);
}

// Retries transient errors. A corrupt store ends the start, but the process keeps enforcing the last policy.
Result<> Daemon::open_records()
{
	Startup &startup = context_.startup;
	for (auto opened = registry_->start(Phase::records); !opened;
	     opened = registry_->start(Phase::records)) {
		const Error &error = opened.error();
		if (startup.is_stopping || !may_pass(exit_code_of(StartStep::records, error.kind)))
			return opened;
		core_.listeners.refuse_requests(
			text("the records of this node are ",
			     startup.is_quarantined ? "damaged: " : "not open yet: ", error.what));
		if (startup.is_quarantined) {
			log::error(text(error.what,
					"; until then the last policy stays active and writes are refused"));
			return {};
		}
		if (!startup.wait(startup.pending.failed("records", error.what)))
			return opened;
	}
	startup.pending.done("records");
	return {};
}

// A kernel that refuses the programs ends the process, as it does when they load before the start.
void Daemon::attach_programs()
{
	attached_ = context_.enforcer.attach_loaded_programs();
	if (!attached_)
		stop_now();
	else if (!*attached_)
		loop_.after(attach_period, [this] { attach_programs(); });
}

void Daemon::notify_systemd()
{
	const Startup &startup = context_.startup;
	Notify &notify = context_.notify;
	notify.alive(clock_.now());
	const std::string pending = startup.pending.summary();
	const std::string missing = missing_of(context_.config.dataplane, core_.policy.controller().facts());
	if (is_draining_)
		notify.status("draining before the stop");
	else if (startup.is_quarantined)
		notify.status("the records are damaged; the last policy is active");
	else if (!pending.empty())
		notify.status(text("the last policy is active; ", pending));
	else if (!missing.empty())
		notify.status("waiting: " + missing);
	else
		notify.status(startup.is_serving ? "serving"
						 : "the last policy is active; opening the records");
	if (has_started_ || !pending.empty())
		notify.ready();
}

// All components keep serving during a drain, so is_stopping is set only after it.
void Daemon::on_stop_signal()
{
	if (has_started_ && !context_.startup.is_stopping && core_.drain.drain_before([this] { stop_now(); }))
		is_draining_ = true;
	else
		stop_now();
}

void Daemon::stop_now()
{
	if (!context_.startup.is_stopping.exchange(true) && has_started_)
		shut_down();
}

// The poller keeps running, and the next neuwerkd adopts it.
void Daemon::shut_down()
{
	context_.notify.stopping();
	if (const auto written = write_whole(files_, stop_marker(context_.config), ""); !written)
		log::warning(written.error().what);
	registry_->drain();
	loop_.after(drain_pause, [this] {
		// Open requests still need the loop, so another thread waits for them.
		stopping_ = std::jthread([this] {
			registry_->stop();
			loop_.stop();
		});
	});
}

} // namespace neuwerk::daemon
