// Has one thread that follows changes at once, and one for expiry and unused sets.
#include "controller/sets/named/named_sets.h"

#include "controller/sets/addresses/address_sets.h"
#include "base/log.h"
#include "controller/policy/policy_component.h"

namespace neuwerk::daemon {

namespace {

using sets::ListKind;
using sets::warning_limit_count;

constexpr Duration stop_poll_period = std::chrono::milliseconds(50);

sets::SetWriter writer_for(std::string prefix, AddressSets &sets, const Clock &clock)
{
	return {std::move(prefix), std::bind_front(&AddressSets::change_shared, &sets), clock};
}

} // namespace

std::set<sets::Scope> scopes_of(const model::Policy &policy)
{
	std::set<sets::Scope> scopes;
	for (const model::KubernetesSource &selector : policy::selectors_of(policy))
		scopes.insert(sets::scope_of(selector));
	return scopes;
}

NamedSets::NamedSets(Context &context, PolicyComponent &policy, AddressSets &sets)
    : context_(context), policy_(policy), sets_(sets),
      feeds_(writer_for("feed:", sets, context.clock), sets.file(), [this] { await_compilation(); }),
      selectors_(writer_for("kubernetes:", sets, context.clock)), cache_(context.config.paths.state)
{
	policy.controller().connect_sets({std::bind_front(&NamedSets::prepare, this),
					  std::bind_front(&NamedSets::bind, this),
					  [this] { return bind_with(selectors_.active_members()); },
					  std::bind_front(&sets::SelectorSets::prepare_swap, &selectors_),
					  std::bind_front(&NamedSets::on_active, this),
					  std::bind_front(&NamedSets::check_lists, this)});
}

Result<> NamedSets::start(Phase phase)
{
	if (phase == Phase::restore)
		restore();
	if (phase == Phase::enforce) {
		follower_ = std::jthread(std::bind_front(&NamedSets::follow_changes, this));
		maintenance_.start(maintenance_period, [this] { maintain(); });
	}
	return {};
}

void NamedSets::restore()
{
	auto cached = cache_.load();
	if (!cached) {
		log::warning(cached.error().what +
			     "; feeds and Kubernetes sources are empty until they are loaded again");
		cached.emplace();
	}
	const std::int64_t offline_s = context_.now_ms() / 1000 - cached->saved_s;
	if (offline_s > context_.config.kubernetes_grace_s + sets::ListCache::time_period_s)
		for (auto &[name, list] : sets::made_stale(cached->of(ListKind::scope)))
			cached->of(ListKind::scope)[name] = std::move(list);
	for (const ListKind kind : sets::list_kinds)
		(void)put(kind, cached->of(kind));
	is_restored_ = true;
}

void NamedSets::stop()
{
	if (!follower_.joinable())
		return;
	follower_ = {};
	maintenance_.stop();
	save_cache(std::unique_lock(cache_mutex_));
}

// restore() puts the kinds one after the other, and must not save a part of them.
void NamedSets::save_cache(std::unique_lock<std::mutex> cache_lock)
{
	if (!cache_lock || !is_restored_)
		return;
	std::unique_lock lock(mutex_);
	const sets::CachedLists current{lists_.lists, context_.now_ms() / 1000};
	lock.unlock();
	set_fault(cache_fault_, cache_.save(current));
}

Result<> NamedSets::put(ListKind kind, const sets::Lists &changes)
{
	if (kind == ListKind::scope)
		selectors_.put(changes);
	std::unique_lock lock(mutex_);
	for (const auto &[name, list] : changes)
		if (list)
			lists_.of(kind)[name] = list;
		else
			lists_.of(kind).erase(name);
	requested_count_++;
	lock.unlock();
	changed_.notify_all();
	if (kind != ListKind::feed)
		return {};
	// A start enforces the cache, so it must not be older than the tables.
	save_cache(std::unique_lock(cache_mutex_));
	return update_feeds();
}

Result<> NamedSets::update_feeds()
{
	const std::scoped_lock lock(update_mutex_);
	Result<> updated = feeds_.update(lists(ListKind::feed), context_.now_ms() / 1000);
	set_fault(feed_fault_, updated);
	return updated;
}

sets::Lists NamedSets::lists(ListKind kind) const
{
	const std::scoped_lock lock(mutex_);
	return lists_.of(kind);
}

void NamedSets::set_feed_records(sets::FeedRecords records)
{
	const std::scoped_lock lock(mutex_);
	feed_records_ = std::move(records);
}

void NamedSets::mark_complete(ListKind kind)
{
	const std::scoped_lock lock(mutex_);
	complete_.insert(kind);
}

bool NamedSets::is_complete(ListKind kind) const
{
	const std::scoped_lock lock(mutex_);
	return complete_.contains(kind);
}

void NamedSets::on_new_scopes(std::function<void(const std::set<sets::Scope> &)> prepare)
{
	on_new_scopes_ = std::move(prepare);
}

std::shared_ptr<const policy::Resolved> NamedSets::active_policy() const
{
	const std::scoped_lock lock(mutex_);
	return active_;
}

sets::SetTables NamedSets::tables() const
{
	return sets_.file().tables();
}

std::vector<std::string> NamedSets::prepare(const model::Policy &policy) const
{
	if (const std::set<sets::Scope> scopes = scopes_of(policy);
	    !scopes.empty() && scopes.size() <= sets::scope_limit_count)
		on_new_scopes_(scopes);
	const auto enforced = feeds();
	std::unique_lock lock(mutex_);
	const sets::FeedRecords records = feed_records_;
	lock.unlock();
	std::vector<std::string> warnings = sets::feed_warnings(policy, *enforced, records);
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::KubernetesSource &selector : group.sources.kubernetes)
			if (warnings.size() < warning_limit_count && selectors_.member_count(selector) == 0)
				warnings.push_back(text(
					"group '", group.id, "': a Kubernetes source selects no ",
					selector.pod_namespace.empty() ? "node"
								       : "pod in " + selector.pod_namespace,
					" now: see `neuwerkctl integration status`"));
	if (std::ranges::any_of(policy.source_groups, &model::SourceGroup::denies_threats) &&
	    std::ranges::none_of(enforced->states,
				 [&](const auto &each) { return enforced->is_threat(*each.second); }))
		warnings.emplace_back("threat_action: deny blocks nothing, because no threat feed is active");
	return warnings;
}

Result<policy::SetBindings> NamedSets::bind(const model::Policy &policy)
{
	if (const std::size_t count = scopes_of(policy).size(); count > sets::scope_limit_count)
		return fail(ErrorKind::invalid_argument,
			    text("the Kubernetes sources name ", count,
				 " namespaces and node lists: the limit is ", sets::scope_limit_count));
	return selectors_.bind(policy).transform(std::bind_front(&NamedSets::bind_with, this));
}

policy::SetBindings NamedSets::bind_with(std::vector<policy::Members> members) const
{
	policy::SetBindings bindings = feeds()->bindings();
	bindings.tables = tables();
	bindings.members = std::move(members);
	return bindings;
}

Result<> NamedSets::check_lists(const model::Policy &policy)
{
	const bool is_data_plane = context_.config.subscription.has_value();
	if (is_data_plane && !expects_control_plane_)
		return {};
	const auto enforced = feeds();
	const std::scoped_lock lock(mutex_);
	sets::ArrivedLists arrived{{},
				   complete_.contains(ListKind::feed),
				   is_data_plane && !complete_.contains(ListKind::scope) &&
					   lists_.of(ListKind::scope).empty()};
	for (const auto &[feed, state] : enforced->states)
		arrived.feeds.insert(feed);
	return list_wait_.check(policy, arrived, context_.clock.now());
}

// Feeds and members may have changed between the compilation and the swap.
void NamedSets::on_active(std::shared_ptr<const policy::Resolved> resolved)
{
	selectors_.activate(resolved);
	const std::scoped_lock lock(mutex_);
	active_ = std::move(resolved);
	has_policy_ = true;
	requested_count_++;
	changed_.notify_all();
}

// During the start, the caller may be the control thread, which would have to compile.
void NamedSets::await_compilation()
{
	const auto enforced = feeds();
	std::unique_lock lock(mutex_);
	const std::uint64_t round = ++requested_count_;
	changed_.notify_all();
	if (context_.startup.is_serving && active_ && enforced->outdates(*active_))
		changed_.wait_for(lock, compile_timeout, [&] { return followed_count_ >= round; });
}

Result<> NamedSets::catch_up(const std::stop_token &stop)
{
	const auto active = active_policy();
	const auto lacks_aliases = selectors_.sync();
	if (!lacks_aliases || !(*lacks_aliases || (active && feeds()->outdates(*active))))
		return lacks_aliases.transform([](bool) {});
	const auto task = std::make_shared<std::packaged_task<Result<>()>>(
		[this] { return policy_.controller().sets_changed(); });
	std::future<Result<>> outcome = task->get_future();
	if (!context_.loop.post([task] { (*task)(); }))
		return {};
	while (outcome.wait_for(stop_poll_period) != std::future_status::ready)
		if (stop.stop_requested())
			return {};
	NW_TRY(outcome.get());
	return selectors_.sync().transform([](bool) {});
}

// While compilations fail, only the addresses that need none follow their objects.
void NamedSets::follow_changes(const std::stop_token &stop)
{
	Instant retry_due{};
	for (std::unique_lock lock(mutex_); !stop.stop_requested(); changed_.notify_all()) {
		changed_.wait_for(lock, stop, maintenance_period,
				  [this] { return followed_count_ != requested_count_; });
		const std::uint64_t round = requested_count_;
		lock.unlock();
		if (context_.clock.now() < retry_due) {
			(void)selectors_.sync();
		} else if (!stop.stop_requested()) {
			const Result<> outcome = catch_up(stop);
			retry_due = outcome ? Instant() : context_.clock.now() + retry_period;
			set_fault(compile_fault_, outcome);
		}
		save_cache(std::unique_lock(cache_mutex_, std::try_to_lock));
		lock.lock();
		followed_count_ = round;
	}
}

void NamedSets::maintain()
{
	if (context_.clock.now() >= feed_retry_due_ && !update_feeds())
		feed_retry_due_ = context_.clock.now() + retry_period;
	std::unique_lock lock(mutex_);
	const auto active = active_;
	const bool is_settled = has_policy_ && compile_fault_.empty();
	lock.unlock();
	if (!is_settled || (active && feeds()->outdates(*active)))
		return;
	feeds_.erase_unused();
	selectors_.erase_unused();
}

void NamedSets::set_fault(std::string &fault, const Result<> &outcome)
{
	const std::scoped_lock lock(mutex_);
	if (!outcome && fault != outcome.error().what)
		log::error("sets: " + outcome.error().what);
	fault = outcome ? "" : outcome.error().what;
}

// A data plane is not ready until it has the lists of its policy. Other nodes would not get them by waiting.
void NamedSets::add_checks(Checks &checks) const
{
	const auto enforced = feeds();
	const std::scoped_lock lock(mutex_);
	const bool is_dynamic = active_ && active_->is_dynamic();
	Check check{"sets", true, {}};
	for (const std::string *fault : {&feed_fault_, &compile_fault_, &cache_fault_})
		if (!fault->empty())
			check.detail += text(check.detail.empty() ? "" : "; ", *fault);
	for (const std::string &warning :
	     active_ ? sets::feed_warnings(active_->written, *enforced, feed_records_)
		     : std::vector<std::string>())
		check.detail += text(check.detail.empty() ? "" : "; ", warning);
	check.is_warning = !check.detail.empty();
	if (is_dynamic && context_.config.subscription && complete_.size() < sets::list_kinds.size() &&
	    lists_.of(ListKind::feed).empty() && lists_.of(ListKind::scope).empty())
		check = {"sets", false,
			 "the control plane has not sent its feeds and Kubernetes members yet"};
	if (check.detail.empty())
		check.detail = "feeds and Kubernetes sources are enforced";
	if (is_dynamic || check.is_warning)
		set_check(checks, std::move(check));
}

} // namespace neuwerk::daemon
