// Compares the steering and the proxy with what is wanted, twice a second and after each change.
#include "features/service_plane/proxy_runner.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/config/proxy_socket.h"
#include "controller/host/host.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration first_check_pause = std::chrono::milliseconds(10); // after a fault; it grows by half

} // namespace

ProxyRunner::ProxyRunner(Dependencies dependencies, steering::Steering steering)
    : deps_(std::move(dependencies)), steering_(std::move(steering)), ports_(deps_.config),
      launch_{proxy_process_of(deps_.config)},
      is_active_(steering_.is_installed() || launch_.process.lock_is_held()), state_{.is_needed = is_active_},
      thread_([this](const std::stop_token &stop) { run(stop); })
{
}

void ProxyRunner::require(bool is_needed)
{
	const std::scoped_lock lock(mutex_);
	is_check_due_ |= std::exchange(state_.is_needed, is_needed) != is_needed;
	changed_.notify_all();
}

void ProxyRunner::on_host_change()
{
	const std::scoped_lock lock(mutex_);
	is_host_changed_ = true;
	is_check_due_ |= state_.is_needed;
	changed_.notify_all();
}

void ProxyRunner::await_serving(Duration timeout)
{
	std::unique_lock lock(mutex_);
	changed_.wait_for(lock, timeout,
			  [this] { return !is_check_due_ && !is_applying_change_ && state_.fault.empty(); });
}

void ProxyRunner::begin_watching()
{
	const std::scoped_lock lock(mutex_);
	may_watch_ = true;
	is_check_due_ = true;
	changed_.notify_all();
}

void ProxyRunner::set_signer(v1::ProxySigner signer)
{
	std::unique_lock lock(mutex_);
	*given_.mutable_signer() = std::move(signer);
	await_settings(lock);
}

void ProxyRunner::set_secrets(v1::InjectedSecrets secrets)
{
	std::unique_lock lock(mutex_);
	*given_.mutable_secrets() = std::move(secrets);
	await_settings(lock);
}

void ProxyRunner::await_settings(std::unique_lock<std::mutex> &lock)
{
	is_check_due_ = true;
	changed_.notify_all();
	changed_.wait_for(lock, signer_timeout, [this] {
		return (!is_check_due_ && !is_applying_change_) || !state_.fault.empty();
	});
}

void ProxyRunner::set_upstream(v1::ProxyUpstream upstream)
{
	const std::scoped_lock lock(mutex_);
	is_check_due_ |= !given_.has_upstream();
	*given_.mutable_upstream() = std::move(upstream);
	changed_.notify_all();
}

void ProxyRunner::set_blocks(v1::ProxyBlocks blocks)
{
	std::unique_lock lock(mutex_);
	if (blocks_ && blocks_->SerializeAsString() == blocks.SerializeAsString())
		return;
	blocks_ = std::make_shared<const v1::ProxyBlocks>(std::move(blocks));
	is_check_due_ = true;
	changed_.notify_all();
	changed_.wait_for(lock, check_period,
			  [this] { return sent_blocks_ == blocks_ || !state_.fault.empty(); });
}

void ProxyRunner::answer(v1::ProxyAnswer answer)
{
	const std::scoped_lock lock(mutex_);
	*answers_.add_answers() = std::move(answer); // The proxy limits its open queries.
	changed_.notify_all();
}

void ProxyRunner::stop()
{
	thread_ = {};
	client_.reset();
	fallback_.reset();
}

ProxyRunner::State ProxyRunner::state() const
{
	const std::scoped_lock lock(mutex_);
	return state_;
}

void ProxyRunner::run(const std::stop_token &stop)
{
	Duration pause = first_check_pause;
	Instant due{};
	for (std::unique_lock lock(mutex_); !stop.stop_requested();) {
		const v1::ProxyAnswers answers = std::exchange(answers_, {});
		const bool is_changed = std::exchange(is_check_due_, false);
		is_applying_change_ = is_changed;
		const bool is_due = is_changed || deps_.clock.now() >= due;
		State next = state_;
		const auto given = is_due ? given_ : v1::ProxySettings();
		if (!next.is_needed && is_due && deps_.clock.now() - used_ >= retire_delay)
			state_.fault = State().fault; // It may be stopped now, so await_serving() must wait.
		lock.unlock();
		if (client_ && answers.answers_size() != 0)
			client_->answer(answers);
		if (is_due) {
			pause = is_changed || next.fault.empty() ? first_check_pause
								 : std::min(pause * 3 / 2, check_period);
			check(next, given);
			due = deps_.clock.now() + (next.fault.empty() ? check_period : pause);
		}
		lock.lock();
		is_applying_change_ = false;
		next.is_needed = state_.is_needed;
		state_ = std::move(next);
		changed_.notify_all();
		const auto has_work = [this] { return is_check_due_ || answers_.answers_size() != 0; };
		if (is_active_ || ports_.has_ports())
			changed_.wait_for(lock, stop, due - deps_.clock.now(), has_work);
		else
			changed_.wait(lock, stop, has_work);
	}
}

void ProxyRunner::check(State &state, const v1::ProxySettings &given)
{
	const Instant now = deps_.clock.now();
	if (state.is_needed || state.status.open_connections() != 0)
		used_ = now;
	if (state.is_needed && !is_active_)
		answered_ = now;
	is_active_ |= state.is_needed;
	ports_.set(is_active_);
	if (!is_active_)
		return;
	if (!supervisor_) {
		supervisor_.emplace(launch_.process, deps_.clock,
				    Supervisor::Subject{"the proxy", "its connections are reset"});
		used_ = answered_ = now;
	}
	Result<> outcome;
	if (!state.is_needed && (now - used_ >= retire_delay || !launch_.process.lock_is_held())) {
		outcome = retire();
		state = {.restart_count = state.restart_count};
		if (outcome)
			return;
	} else {
		// Verdicts and the explicit port need no steering, so the proxy runs even if that fails.
		const Result<> installed = check_host(state), supervised = supervise(state, given);
		outcome = installed ? supervised : installed;
	}
	const std::string fault = outcome ? "" : outcome.error().what;
	if (state.fault.empty() && !outcome)
		log::warning("service plane: " + fault);
	state.fault = fault;
}

Result<> ProxyRunner::check_host(const State &state)
{
	std::vector<Endpoint> listeners = deps_.dns_listeners();
	if (!is_host_changed_.exchange(false) && state.fault.empty() && listeners == dns_listeners_ &&
	    deps_.clock.now() - host_checked_ < host_check_period)
		return {};
	host_checked_ = deps_.clock.now();
	dns_listeners_ = std::move(listeners);
	facts_ = facts_of(deps_.config.dataplane).value_or(Facts());
	if (!facts_.empty())
		host_settings_ = proxy_settings_of(deps_.config, facts_);
	return install();
}

Result<> ProxyRunner::install()
{
	const Config &config = deps_.config;
	steering_.set_dns_listeners(dns_listeners_);
	NW_TRY(helper::call(helper::InstallSteering{}));
	if (fallback_)
		return {};
	return steering::FallbackListener::start(helper::pins_of(config.paths.bpffs), deps_.on_reset)
		.transform([this](auto &&started) { fallback_ = std::forward<decltype(started)>(started); });
}

Result<> ProxyRunner::supervise(State &state, const v1::ProxySettings &given)
{
	if (facts_.empty() || !supervisor_)
		return fail(ErrorKind::unavailable, "the data ports cannot be read");
	launch_ = proxy_launch_of(deps_.config, facts_, launch_);
	const std::uint64_t earlier_restarts = supervisor_->restart_count();
	supervisor_->tick();
	if (!client_)
		client_.emplace(proxy_socket_of(deps_.config));
	if (may_watch_)
		client_->watch(deps_.on_batch);
	auto status = client_->status();
	const bool is_outdated = status && !launch_.tag.empty() && status->tag() != launch_.tag;
	if (status)
		answered_ = deps_.clock.now();
	if (is_outdated || deps_.clock.now() - answered_ >= hang_timeout) {
		supervisor_->renew();
		answered_ = deps_.clock.now();
	}
	state.restart_count += supervisor_->restart_count() - earlier_restarts;
	state.status = status.value_or(v1::ProxyStatus());
	deps_.on_admission(status ? client_->admission() : v1::AdmissionStatus());
	if (!status && launch_.tag.empty())
		return fail(ErrorKind::not_found, "the program neuwerk-proxy is missing; see proxy.binary");
	if (!status)
		return std::unexpected(status.error());
	if (is_outdated)
		return fail(ErrorKind::unavailable,
			    "the proxy is being replaced: its binary, libraries or options changed");
	NW_TRY(send_blocks(*client_, status->pid()));
	v1::ProxySettings settings = host_settings_;
	settings.MergeFrom(given);
	settings.set_logs_requests(deps_.logs_requests);
	std::string sent = text(status->pid(), ' ', settings.SerializeAsString());
	if (sent == sent_settings_ && status->is_configured())
		return {};
	status = client_->configure(settings);
	if (!status && (status.error().kind != ErrorKind::invalid_argument || !given.has_signer()))
		return std::unexpected(status.error());
	state.ca_fault = status ? "" : status.error().what;
	state.status = status.value_or(state.status);
	sent_settings_ = std::move(sent);
	return {};
}

Result<> ProxyRunner::send_blocks(ProxyClient &client, std::uint64_t pid)
{
	std::unique_lock lock(mutex_);
	const auto blocks = blocks_;
	if (!blocks || (blocks == sent_blocks_ && pid == blocks_pid_))
		return {};
	lock.unlock();
	return client.set_blocks(*blocks).transform([&](const v1::ProxyStatus &) {
		lock.lock();
		sent_blocks_ = blocks;
		blocks_pid_ = pid;
	});
}

Result<> ProxyRunner::retire()
{
	if (supervisor_ && launch_.process.lock_is_held())
		supervisor_->tick(); // adopts the proxy of an earlier process
	if (supervisor_) {
		supervisor_->stop();
		for (; !supervisor_->stopped(); supervisor_->tick())
			std::this_thread::sleep_for(first_check_pause);
	}
	deps_.on_admission({});
	supervisor_.reset();
	client_.reset();
	fallback_.reset();
	return helper::call(helper::RemoveSteering{}).transform([this] {
		is_active_ = false;
		log::info("stopped the proxy, which the policy does not need");
	});
}

} // namespace neuwerk::daemon
