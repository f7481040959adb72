// Runs the thread of the event log, which sleeps while nothing is unsaved and no applier has work.
#include "controller/modes/fabric/event_log.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/fabric/signed_event.h"

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration retry_period = 1s, sweep_period = 1h;
constexpr std::size_t unsaved_limit_count = 4 * EventDatabase::event_limit_count;

} // namespace

EventLog::EventLog(const std::string &directory, std::function<std::int64_t()> now_ms,
		   std::function<Instant()> steady_now)
    : now_ms_(std::move(now_ms)), steady_now_(std::move(steady_now)), database_(directory)
{
}

void EventLog::add_kind(const RestrictionKind &kind, RestrictionApplier *applier)
{
	restrictions_.add_kind(kind);
	applier_by_topic_[kind.topic] = applier;
	if (applier && std::ranges::count(appliers_, applier) == 0)
		appliers_.push_back(applier);
}

void EventLog::start()
{
	auto saved = database_.restrictions(now_ms());
	set_fault(disk_fault_, saved.transform([](const auto &) {}),
		  "blocks and revocations of before this start are unknown: ");
	if (saved) {
		for (Restriction &restriction : *saved)
			restore(std::move(restriction));
		load_signed_events();
		const std::lock_guard lock(mutex_);
		unsaved_ = {};
		std::ranges::for_each(appliers_, &RestrictionApplier::on_loaded);
	}
	enforce();
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

void EventLog::stop()
{
	thread_ = {};
}

std::int64_t EventLog::safe_now_ms() const
{
	const std::lock_guard lock(mutex_);
	return safe_now_ms_locked();
}

// A clock that is ahead must not delete a restriction. This time therefore starts at the newest saved
// restriction, and advances no faster than the uptime of the process.
std::int64_t EventLog::safe_now_ms_locked() const
{
	return std::min(now_ms(), safe_start_ms_.value_or(clock_at_start_ms_) + uptime_ms());
}

std::int64_t EventLog::uptime_ms() const
{
	return (steady_now_() - started_) / 1ms;
}

void EventLog::restore(Restriction saved)
{
	const std::lock_guard lock(mutex_);
	safe_start_ms_ = std::max(safe_start_ms_.value_or(0), saved.since_ms);
	merge_locked(std::move(saved));
}

void EventLog::merge(Restriction update)
{
	const std::lock_guard lock(mutex_);
	if (!merge_locked(std::move(update)))
		return;
	appended_count_++;
	changed_.notify_all();
}

bool EventLog::merge_locked(Restriction update)
{
	if (restrictions_.is_full(update.topic) && safe_now_ms_locked() + retention_ms < now_ms()) {
		safe_start_ms_ = now_ms() - uptime_ms(); // The table is full, so trust the clock.
		forget_old_locked();
	}
	const Restriction *merged = restrictions_.merge(std::move(update), safe_now_ms_locked());
	if (!merged)
		return false;
	if (fabric::is_guarded(merged->topic))
		newest_start_ms_ = std::max(newest_start_ms_, merged->since_ms);
	if (merged->stamp != 0) // The store provides its own restrictions again at the next start.
		unsaved_.restrictions[{merged->topic, merged->subject}] = *merged;
	if (RestrictionApplier *applier = applier_by_topic_.at(merged->topic))
		applier->on_change(*merged);
	return true;
}

bool EventLog::append(const std::string &fabric, const fabric::Event &event)
{
	const std::lock_guard lock(mutex_);
	if (!fabric.empty() && unsaved_.events.size() < unsaved_limit_count)
		unsaved_.events.emplace_back(fabric, event);
	return merge_event_locked(fabric, event);
}

void EventLog::append_saved(const std::string &fabric, const fabric::Event &event)
{
	const std::lock_guard lock(mutex_);
	merge_event_locked(fabric, event);
}

bool EventLog::merge_event_locked(const std::string &fabric, const fabric::Event &event)
{
	appended_count_++;
	changed_.notify_all();
	Restriction update = read_event(event);
	const bool is_changed = merge_locked(update);
	const RestrictionKind *kind = restrictions_.normalise(update, safe_now_ms_locked());
	if (kind && !fabric.empty() && restrictions_.find(update.topic, update.subject))
		for (const std::string &key : signed_[fabric].add(*kind, update, event.record))
			unsaved_.signed_events[{fabric, key}] = {event.record, update.kept_until_ms()};
	return is_changed;
}

void EventLog::load_signed_events()
{
	const auto saved = database_.signed_events(now_ms());
	if (!saved)
		return log::warning(saved.error().what);
	for (const auto &[name, record] : *saved)
		if (const auto event = fabric::decode_event(record))
			append_saved(name, *event);
}

void EventLog::forget_old_locked()
{
	const std::int64_t passed_ms = safe_now_ms_locked();
	restrictions_.forget_old(passed_ms);
	for (auto &[name, table] : signed_)
		table.forget_old(passed_ms);
}

SignedRestrictions::Novelty EventLog::novelty_of(const std::string &fabric, const fabric::Event &event)
{
	Restriction update = read_event(event);
	const std::lock_guard lock(mutex_);
	const RestrictionKind *kind = restrictions_.normalise(update, safe_now_ms_locked());
	return kind ? signed_[fabric].novelty_of(*kind, update, event.record)
		    : SignedRestrictions::Novelty::obsolete;
}

std::vector<std::string> EventLog::signed_events_of(const std::string &fabric, Restriction restriction)
{
	const std::lock_guard lock(mutex_);
	const RestrictionKind *kind = restrictions_.normalise(restriction, 0); // also if it has expired
	return kind ? signed_[fabric].records_of(*kind, restriction) : std::vector<std::string>();
}

std::int64_t EventLog::newest_start_ms() const
{
	const std::lock_guard lock(mutex_);
	return newest_start_ms_;
}

std::vector<std::string> EventLog::flush()
{
	std::unique_lock lock(mutex_);
	if (!changed_.wait_for(lock, flush_timeout,
			       [this, count = appended_count_] { return flushed_count_ >= count; }))
		return {"it is not on the disk of this node yet: that is slow"};
	lock.unlock();
	return faults();
}

std::vector<std::string> EventLog::faults() const
{
	const std::lock_guard lock(mutex_);
	std::vector<std::string> found{enforce_fault_, disk_fault_};
	std::erase(found, "");
	return found;
}

std::vector<std::string> EventLog::records(const std::string &fabric)
{
	const std::lock_guard lock(database_mutex_);
	auto found = database_.records(fabric, now_ms());
	if (!found)
		log::warning(found.error().what);
	return std::move(found).value_or(std::vector<std::string>());
}

void EventLog::append_tombstone(const fabric::Tombstone &tombstone)
{
	const std::lock_guard lock(mutex_);
	if (std::ssize(unsaved_.tombstones) < EventDatabase::tombstone_limit_count)
		unsaved_.tombstones[{tombstone.map, tombstone.key}] = tombstone;
	appended_count_++;
	changed_.notify_all();
}

std::vector<fabric::Tombstone> EventLog::tombstones()
{
	const std::lock_guard lock(database_mutex_);
	auto stored = database_.tombstones(now_ms());
	if (!stored)
		log::warning(stored.error().what);
	return std::move(stored).value_or(std::vector<fabric::Tombstone>());
}

void EventLog::set_fault(std::string &fault, const Result<> &outcome, std::string_view prefix)
{
	const std::string now = outcome ? "" : text(prefix, outcome.error().what);
	const std::lock_guard lock(mutex_);
	if (std::exchange(fault, now) != now && !now.empty())
		log::warning(now);
}

void EventLog::run(const std::stop_token &stop)
{
	while (!stop.stop_requested()) {
		std::unique_lock lock(mutex_);
		const bool is_busy =
			!unsaved_.is_empty() || std::ranges::any_of(appliers_, &RestrictionApplier::has_work);
		changed_.wait_for(lock, stop, is_busy ? retry_period : sweep_period,
				  [this] { return appended_count_ != flushed_count_; });
		const std::uint64_t count = appended_count_;
		lock.unlock();
		enforce();
		save();
		replicate();
		lock.lock();
		flushed_count_ = count;
		changed_.notify_all();
	}
}

void EventLog::enforce()
{
	Result<> outcome;
	for (RestrictionApplier *applier : appliers_)
		if (auto enforced = applier->enforce(); !enforced)
			outcome = std::move(enforced);
	set_fault(enforce_fault_, outcome, "");
}

void EventLog::save()
{
	std::unique_lock lock(mutex_);
	EventDatabase::Batch batch = std::exchange(unsaved_, {});
	const std::int64_t passed_ms = safe_now_ms_locked();
	lock.unlock();
	if (batch.is_empty())
		return;
	const std::lock_guard database_lock(database_mutex_);
	const auto written = database_.write(batch, passed_ms);
	set_fault(disk_fault_, written,
		  "blocks and revocations are enforced, but this node loses them when it restarts: ");
	if (written)
		return;
	lock.lock();
	unsaved_.restrictions.merge(batch.restrictions); // keeps the newer entries
	unsaved_.signed_events.merge(batch.signed_events);
	unsaved_.tombstones.merge(batch.tombstones);
	batch.events.resize(std::min(batch.events.size(), unsaved_limit_count - unsaved_.events.size()));
	std::ranges::move(batch.events, std::back_inserter(unsaved_.events));
}

void EventLog::replicate()
{
	const Instant now = steady_now_();
	const bool is_sweep = now >= sweep_due_;
	if (is_sweep) {
		sweep_due_ = now + sweep_period;
		const std::lock_guard lock(mutex_);
		forget_old_locked();
	}
	for (RestrictionApplier *applier : appliers_)
		applier->replicate(is_sweep);
}

} // namespace neuwerk::daemon
