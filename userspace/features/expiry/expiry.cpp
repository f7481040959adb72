// Starts a new process for each generation, and passes its job in memory, which a full disk does not affect.
#include "features/expiry/expiry.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/supervision/spawn.h"
#include "features/dns/dns_config.h"
#include "features/expiry/expiry_job.h"
#include "features/expiry/expiry_process.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <csignal>

namespace neuwerk::daemon {

Result<> Expiry::start(Phase phase)
{
	if (phase != Phase::restore || context_.config.dataplane.ports.empty())
		return {};
	const std::string path = text(context_.config.paths.run, '/', swap_lock_name);
	swap_lock_ = Fd(open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
	if (!swap_lock_ || TEMP_FAILURE_RETRY(flock(swap_lock_.get(), LOCK_EX)) != 0) {
		log::warning("nothing will expire while neuwerkd is stopped: " +
			     system_error("lock", path, errno).what);
		swap_lock_.reset();
	}
	context_.loop.every(check_period, [this] {
		if (!context_.startup.is_serving) // The controller's own timer has not started.
			policy_.controller().follow_expiry();
		supervise();
	});
	return {};
}

Result<> Expiry::swap_policy(const PolicySwap &, const std::function<Result<>()> &activate)
{
	return activate().transform([this] { (void)context_.loop.post([this] { supervise(); }); });
}

void Expiry::supervise()
{
	const bool is_new =
		std::exchange(generation_, context_.enforcer.generation()) != context_.enforcer.generation();
	if (process_ != 0 && is_new)
		kill(process_, SIGKILL);
	if (!swap_lock_ || (process_ != 0 && waitpid(process_, nullptr, is_new ? 0 : WNOHANG) == 0))
		return;
	process_ = 0;
	const auto tables = policy_.controller().enforced_tables();
	if (!tables || !tables->resolved() || tables->resolved()->until_s == model::never_s)
		return;
	const Result<pid_t> launched = launch(*tables->resolved());
	process_ = launched.value_or(0);
	if (!launched && is_new)
		log::warning("nothing will expire while neuwerkd is stopped: " + launched.error().what);
}

Result<pid_t> Expiry::launch(const policy::Resolved &resolved) const
{
	const PolicyCompiler &compiler = policy_.controller().compiler();
	policy::SetBindings bindings = compiler.sets.bind_active();
	const auto &dns = context_.config.of<DnsConfig>();
	ExpiryJob job{.bpffs = ".",
		      .run_directory = context_.config.paths.run,
		      .state_directory = context_.config.paths.state,
		      .generation = generation_,
		      .from_s = resolved.from_s,
		      .until_s = resolved.until_s,
		      .clock_correction_ms = context_.clock_correction_ms,
		      .document = policy::to_json(resolved.written),
		      .is_audited = resolved.written.default_mode == model::Mode::audit,
		      .surroundings = compiler.context(),
		      .feeds = {bindings.feeds.begin(), bindings.feeds.end()},
		      .members = std::move(bindings.members),
		      .has_grants = !context_.config.dns_upstreams.empty(),
		      .grant_lag_s = dns.idle_s / 4 + dns.sweep_period_s};
	for (const auto &[name, feed] : job.feeds)
		for (const policy::FeedPart &part : feed.parts)
			if (resolved.source_feeds.contains(name))
				job.source_networks[text(part.set)] =
					feed.networks(part.set, policy::source_feed_limit_count);
	const std::string bytes = encode_job(job);
	const Fd input(memfd_create("expiry-job", MFD_CLOEXEC));
	if (!input || write(input.get(), bytes.data(), bytes.size()) != std::ssize(bytes))
		return std::unexpected(system_error("write", "the job of neuwerk-expiry", errno));
	// The process outlives the helper, so it reaches the pins as its working directory.
	return spawn({std::string(expiry_process_name)},
		     {"/proc/self/exe", input.get(), helper::pins_of(context_.config.paths.bpffs)});
}

} // namespace neuwerk::daemon
