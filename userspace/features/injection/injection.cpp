// Follows the secrets in the store or on the stream, and warns of rules that lack theirs.
#include "features/injection/injection.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/modes/distribution/distribution_node.h"
#include "controller/modes/distribution/distribution_routes.h"
#include "features/injection/secret_sets.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration secrets_read_period = std::chrono::seconds(5); // besides the watch, for a failed read
constexpr Duration secrets_parent_period = std::chrono::milliseconds(250);
constexpr Duration secrets_save_retry = std::chrono::seconds(5);

std::string secrets_cache_of(const Config &config)
{
	return config.subscription ? config.subscription->cache_directory + "/secrets" : "";
}

} // namespace

InjectedSecrets::InjectedSecrets(Context &context, ClusterNode &cluster, DistributionNode &distribution)
    : context_(context), cluster_(cluster), distribution_(distribution)
{
}

InjectedSecrets::~InjectedSecrets() = default;

Result<> InjectedSecrets::start(Phase phase)
{
	const auto read_soon = [this] { (void)thread_.loop.post([this] { follow_store(); }); };
	if (phase == Phase::connect && distribution_.subscription()) {
		load_cache();
		thread_.start(secrets_parent_period, [this] { follow_parent(); });
	} else if (phase == Phase::connect) {
		watch_ = cluster_.store().watch(std::string(records::key::secrets),
						[read_soon](const auto &) { read_soon(); });
		thread_.start(secrets_read_period, [this] { follow_store(); });
		follows_store_ = true;
	} else if (phase == Phase::catch_up && distribution_.control_plane()) {
		publisher_ = distribution_.control_plane()->publisher();
		read_soon();
	}
	return {};
}

void InjectedSecrets::stop()
{
	watch_.reset();
	thread_.stop();
}

// After a failed read, the node keeps the secrets that it has.
void InjectedSecrets::follow_store()
{
	set_fault(injection::read_secrets(cluster_.store(), cluster_.sealing())
			  .transform([this](const v1::InjectedSecrets &secrets) {
				  publish(secrets);
				  if (Publisher *publisher = publisher_)
					  publisher->offer_secrets(secrets);
			  }));
}

void InjectedSecrets::load_cache()
{
	const auto saved = injection::load_secrets(context_.files, secrets_cache_of(context_.config),
						   cluster_.sealing());
	publish(saved.value_or(v1::InjectedSecrets()));
	set_fault(saved.transform([](const v1::InjectedSecrets &) {}));
}

void InjectedSecrets::follow_parent()
{
	const auto sent = distribution_.subscription()->status().secrets;
	if (std::exchange(received_, sent) != sent) {
		publish(*sent);
		save_due_ = Instant::min();
	}
	if (context_.clock.now() < save_due_)
		return;
	const auto saved = injection::save_secrets(context_.files, secrets_cache_of(context_.config),
						   cluster_.sealing(), *received_);
	save_due_ = saved ? Instant::max() : context_.clock.now() + secrets_save_retry;
	set_fault(saved);
}

void InjectedSecrets::publish(const v1::InjectedSecrets &secrets)
{
	const std::scoped_lock lock(mutex_);
	if (secrets_ && secrets_->SerializeAsString() == secrets.SerializeAsString())
		return;
	secrets_ = std::make_shared<const v1::InjectedSecrets>(secrets);
	(void)context_.loop.post([this, current = secrets_] {
		for (const auto &listener : listeners_)
			listener(*current);
	});
}

void InjectedSecrets::set_fault(const Result<> &outcome)
{
	const std::string fault = outcome ? "" : outcome.error().what;
	const std::scoped_lock lock(mutex_);
	if (std::exchange(fault_, fault) != fault && !outcome)
		log::warning("secret injection: " + fault);
}

// A write returns when this node's proxy has it. Each loop runs its tasks in order.
void InjectedSecrets::add_routes(api::Routes &, api::Services &services)
{
	services.await_secrets = [this] {
		if (!follows_store_)
			return;
		(void)thread_.loop.call([this] {
			follow_store();
			return Result<>();
		});
		(void)context_.loop.call([] { return Result<>(); });
	};
}

Result<> InjectedSecrets::swap_policy(const PolicySwap &swap, const std::function<Result<>()> &activate)
{
	Result<> activated = activate();
	if (activated && swap.policy) {
		const std::scoped_lock lock(mutex_);
		rules_ = swap.policy->injections;
		std::erase_if(rules_, [](const model::InjectionRule &rule) { return rule.is_disabled; });
	}
	return activated;
}

std::vector<std::string> InjectedSecrets::problems() const
{
	const std::scoped_lock lock(mutex_);
	return secrets_ ? injection::problems_of(rules_, *secrets_) : std::vector<std::string>();
}

std::vector<std::string> InjectedSecrets::problems(std::vector<model::InjectionRule> rules) const
{
	std::erase_if(rules, std::mem_fn(&model::InjectionRule::is_disabled));
	const std::scoped_lock lock(mutex_);
	return secrets_ ? injection::problems_of(rules, *secrets_) : std::vector<std::string>();
}

// It never fails /ready: all nodes share the secrets, and they still forward the traffic that needs none.
void InjectedSecrets::add_checks(Checks &checks) const
{
	const std::vector<std::string> found = problems();
	const std::scoped_lock lock(mutex_);
	if (rules_.empty() && fault_.empty())
		return;
	std::string warning = found.empty() ? fault_ : found.front();
	if (found.size() > 1)
		warning += text("; ", found.size(), " rules have such a problem");
	checks.push_back({.name = "secret_injection",
			  .ok = true,
			  .detail = !warning.empty() ? warning
				    : secrets_       ? "each injection rule has its secret"
						     : "the secrets have not been read yet",
			  .gating = false,
			  .is_warning = !warning.empty()});
}

void InjectedSecrets::on_change(std::function<void(const v1::InjectedSecrets &)> changed)
{
	listeners_.push_back(std::move(changed));
}

} // namespace neuwerk::daemon
