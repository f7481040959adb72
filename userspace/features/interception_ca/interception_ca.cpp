// Follows the CA in the store or the intermediate of a data plane, and answers the requests of data planes.
#include "features/interception_ca/interception_ca.h"

#include "base/printable.h"
#include "base/timestamps.h"
#include "controller/modes/distribution/distribution_node.h"
#include "controller/modes/distribution/distribution_routes.h"
#include "features/interception_ca/ca_routes.h"
#include "features/interception_ca/ca_slots.h"
#include "features/interception_ca/intermediates.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

using interception::Authority;

namespace {

constexpr Duration ca_tick_period = std::chrono::milliseconds(100);
constexpr Duration ca_read_period =
	std::chrono::seconds(2); // besides the watch, which a failed read would lose
constexpr int signatures_per_tick_count = 16;

struct CaState {
	std::optional<SigningMaterial> material;
	std::optional<std::int64_t> until_s; // nullopt: there is no certificate
	std::string warning;
};

CaState state_of(const Authority *ca, std::int64_t now_s, std::string warning)
{
	CaState state{.material = SigningMaterial(), .until_s = {}, .warning = std::move(warning)};
	if (ca)
		state.until_s = ca->validity().until_s;
	if (ca && ca->check_valid_at(now_s))
		state.material = SigningMaterial{ca->served_chain_pem(), ca->key_pem};
	return state;
}

} // namespace

// Signs and writes files on its own thread.
class InterceptionCa::Worker {
public:
	Worker(Context &context, ClusterNode &cluster, DistributionNode &distribution)
	    : context_(context), cluster_(cluster), distribution_(distribution)
	{
	}

	void start(Phase phase);
	void stop()
	{
		watch_.reset();
		thread_.stop();
	}
	void await_listeners();
	[[nodiscard]] interception::NodeRole role() const;
	[[nodiscard]] CaState state() const
	{
		const std::scoped_lock lock(mutex_);
		return state_;
	}

	std::vector<std::function<void(const SigningMaterial &)>> listeners;

private:
	[[nodiscard]] std::int64_t now_s() const
	{
		return context_.now_ms() / 1000;
	}
	void follow_store();
	void read_store();
	void serve_data_planes(distribution::Distributor &distributor);
	void follow_parent(Subscription &subscription, interception::IntermediateRenewer &renewer);
	void publish(CaState state);

	Context &context_;
	ClusterNode &cluster_;
	DistributionNode &distribution_;
	std::atomic<distribution::Distributor *> distributor_ = nullptr;
	std::shared_ptr<state::Store::Watch> watch_;
	bool is_started_ = false;
	std::atomic<bool> follows_store_ = false;

	// These belong to the thread.
	Instant read_due_ = Instant::min();
	std::optional<interception::StoredCa> stored_;
	std::optional<std::string> fingerprint_; // empty: there is no CA; nullopt: unknown
	Result<Authority> ca_ = fail(ErrorKind::not_found, "");
	std::string read_error_;
	std::shared_ptr<const v1::IntermediateAnswer> last_answer_;
	std::pair<std::string, std::string> last_report_;

	mutable std::mutex mutex_;
	CaState state_;     // under mutex_
	LoopThread thread_; // last: it uses the rest
};

void InterceptionCa::Worker::start(Phase phase)
{
	if (const ControlPlane *control_plane = distribution_.control_plane())
		distributor_ = control_plane->distributor();
	if (is_started_)
		return;
	if (Subscription *subscription = distribution_.subscription();
	    subscription && context_.config.subscription) {
		const auto renewer = std::make_shared<interception::IntermediateRenewer>(
			context_.files, context_.clock,
			context_.config.subscription->cache_directory + "/interception.key");
		thread_.start(ca_tick_period,
			      [this, subscription, renewer] { follow_parent(*subscription, *renewer); });
		is_started_ = true;
	} else if (phase == Phase::connect) {
		watch_ =
			cluster_.store().watch(std::string(records::key::intercept_ca), [this](const auto &) {
				(void)thread_.loop.post([this] {
					read_due_ = Instant::min();
					follow_store();
				});
			});
		thread_.start(context_.config.publication ? ca_tick_period : ca_read_period / 2,
			      [this] { follow_store(); });
		follows_store_ = true;
		is_started_ = true;
	}
}

// Returns when the listeners have the CA of the store. Each loop runs its tasks in order.
void InterceptionCa::Worker::await_listeners()
{
	if (!follows_store_)
		return;
	(void)thread_.loop.call([this] {
		read_due_ = Instant::min();
		follow_store();
		return Result<>();
	});
	(void)context_.loop.call([] { return Result<>(); });
}

interception::NodeRole InterceptionCa::Worker::role() const
{
	const Config &config = context_.config;
	return {.is_data_plane = config.subscription.has_value(),
		.stream_ca_pem = [&config, &files = context_.files] {
			return config.publication && !config.publication->tls.ca.empty()
				       ? files.read(config.publication->tls.ca).value_or("")
				       : std::string();
		}};
}

// After a failed read, the node keeps the CA that it has.
void InterceptionCa::Worker::read_store()
{
	const auto slots = interception::CaSlots::read(cluster_.store());
	read_error_ = slots ? "" : slots.error().what;
	if (!slots || (fingerprint_ && slots->active == stored_ && (ca_ || !stored_)))
		return;
	stored_ = slots->active;
	fingerprint_ = stored_ ? stored_->fingerprint() : "";
	if (!stored_) {
		ca_ = fail(ErrorKind::not_found, "no interception CA is configured");
		return;
	}
	ca_ = stored_->open(cluster_.sealing()).and_then([&](const Authority &ca) {
		return interception::check_not_cluster_ca(ca, cluster_.store(), role().stream_ca_pem())
			.transform([&] { return ca; });
	});
}

void InterceptionCa::Worker::follow_store()
{
	if (const Instant now = context_.clock.now(); now >= read_due_) {
		read_due_ = now + ca_read_period;
		read_store();
		const std::string warning = ca_       ? ca_->expiry_warning(now_s())
					    : stored_ ? "the interception CA is unusable: " + ca_.error().what
						      : "";
		publish(state_of(ca_ ? &*ca_ : nullptr, now_s(), joined_faults({read_error_, warning})));
	}
	if (distribution::Distributor *distributor = distributor_; distributor && fingerprint_)
		serve_data_planes(*distributor);
}

void InterceptionCa::Worker::serve_data_planes(distribution::Distributor &distributor)
{
	distributor.announce_ca(fingerprint_);
	for (int count = 0; count < signatures_per_tick_count; count++) {
		const auto request = distributor.take_intermediate_request();
		if (!request)
			return;
		const auto chain = ca_.and_then([&](const Authority &ca) {
			return interception::sign_request(ca, *request, now_s());
		});
		v1::IntermediateAnswer answer;
		answer.set_node_id(request->node_id());
		answer.set_ca_fingerprint(fingerprint_.value_or(""));
		if (chain) {
			answer.set_chain_pem(*chain);
			log::info("interception: signed an intermediate for data plane " +
				  request->node_id());
		} else {
			answer.set_refusal(printable_ascii(chain.error().what));
		}
		distributor.send_intermediate(answer);
	}
}

void InterceptionCa::Worker::follow_parent(Subscription &subscription,
					   interception::IntermediateRenewer &renewer)
{
	const distribution::SubscriberStatus status = subscription.status();
	if (status.intermediate && std::exchange(last_answer_, status.intermediate) != status.intermediate)
		renewer.receive(*status.intermediate, now_s());
	if (auto request = renewer.tick({status.interception_ca, status.cut_off_since.has_value()}, now_s()))
		subscription.request_intermediate(std::move(*request));
	const auto &held = renewer.held();
	const std::string warning = renewer.warning(now_s());
	const std::pair report(held ? held->ca_fingerprint : "", warning);
	if (std::exchange(last_report_, report) != report)
		subscription.report_interception(report.first, report.second);
	publish(state_of(held ? &held->authority : nullptr, now_s(), warning));
}

void InterceptionCa::Worker::publish(CaState state)
{
	const std::scoped_lock lock(mutex_);
	if (state.material && state.material != state_.material)
		(void)context_.loop.post([this, material = *state.material] {
			for (const auto &listener : listeners)
				listener(material);
		});
	state_ = std::move(state);
}

InterceptionCa::InterceptionCa(Context &context, ClusterNode &cluster, DistributionNode &distribution)
    : worker_(std::make_unique<Worker>(context, cluster, distribution))
{
}

InterceptionCa::~InterceptionCa() = default;

Result<> InterceptionCa::start(Phase phase)
{
	worker_->start(phase);
	return {};
}

void InterceptionCa::stop()
{
	worker_->stop();
}

void InterceptionCa::add_routes(api::Routes &routes, api::Services &services)
{
	const std::size_t first = routes.size();
	interception::add_ca_routes(routes, services, worker_->role());
	for (api::Route &route : std::span(routes).subspan(first))
		route.await_effect = [this] { worker_->await_listeners(); };
}

// It never fails /ready: all nodes share the CA, and they still forward the traffic that needs none.
void InterceptionCa::add_checks(Checks &checks) const
{
	const CaState state = worker_->state();
	if (!state.until_s && state.warning.empty())
		return;
	checks.push_back({.name = "interception_ca",
			  .ok = state.material && !state.material->key_pem.empty(),
			  .detail = state.warning.empty()
					    ? "valid until " + format_time_s(state.until_s.value_or(0))
					    : state.warning,
			  .gating = false,
			  .is_warning = !state.warning.empty()});
}

void InterceptionCa::add_metrics(MetricsPage &page) const
{
	if (const auto until_s = worker_->state().until_s)
		page.gauge("tls_intercept_ca_expiry_timestamp_seconds", static_cast<double>(*until_s),
			   "When the interception CA expires, or on a data plane its intermediate.");
}

std::optional<SigningMaterial> InterceptionCa::material() const
{
	return worker_->state().material;
}

void InterceptionCa::on_change(std::function<void(const SigningMaterial &)> changed)
{
	worker_->listeners.push_back(std::move(changed));
}

} // namespace neuwerk::daemon
