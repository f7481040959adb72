// Keeps the restrictions in memory, and applies and saves them on a background thread.
//
//   append ─► memory ─► RestrictionApplier::enforce ─► events.db ─► RestrictionApplier::replicate
//
// No step depends on a later one, so a full disk or a lost quorum does not prevent enforcement.
#pragma once

#include "controller/modes/fabric/event_database.h"
#include "controller/modes/fabric/signed_restrictions.h"

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

namespace neuwerk::daemon {

// Gives effect to restrictions. It must live until EventLog::stop() has returned.
class RestrictionApplier {
public:
	virtual ~RestrictionApplier() = default;

	// These run with the log's mutex held, and must not call the log.
	virtual void on_change(const Restriction &merged) = 0;
	virtual void on_loaded() {} // events.db was read, or does not exist.
	[[nodiscard]] virtual bool has_work() const = 0;

	// These run on the log's thread after new events, and every second while an applier has work.
	// enforce() also runs in EventLog::start(). Its error is a fault of the log until the next call.
	[[nodiscard]] virtual Result<> enforce()
	{
		return {};
	}
	virtual void replicate(bool /*is_hourly_sweep*/) {}
};

// Safe from every thread, except add_kind(), start() and stop().
class EventLog {
public:
	static constexpr Duration flush_timeout = std::chrono::seconds(5);

	EventLog(const std::string &directory, std::function<std::int64_t()> now_ms,
		 std::function<Instant()> steady_now = std::chrono::steady_clock::now);

	void add_kind(const RestrictionKind &kind, RestrictionApplier *applier = nullptr); // before start()
	void start(); // The saved restrictions are enforced when it returns.
	void stop();

	// Returns true if a restriction changed. It never waits for the disk. A local event has no `fabric`.
	bool append(const std::string &fabric, const fabric::Event &event);
	void append_saved(const std::string &fabric, const fabric::Event &event); // events.db has it already.
	// These add a restriction without an event. restore() is for one that was saved before this start.
	void merge(Restriction update);
	void restore(Restriction saved);
	// Waits until all appended events are enforced and saved, and returns faults().
	[[nodiscard]] std::vector<std::string> flush();
	[[nodiscard]] std::vector<std::string> faults() const;
	[[nodiscard]] std::vector<std::string> records(const std::string &fabric); // for Fabric::restore()
	// These keep the deletions of cache entries, which a member that was away could otherwise undo.
	void append_tombstone(const fabric::Tombstone &tombstone);
	[[nodiscard]] std::vector<fabric::Tombstone> tombstones();

	// These query the signed events that determine the restrictions of a fabric.
	[[nodiscard]] SignedRestrictions::Novelty novelty_of(const std::string &fabric,
							     const fabric::Event &event);
	[[nodiscard]] std::vector<std::string> signed_events_of(const std::string &fabric,
								Restriction restriction);
	template <typename Query>
	auto read_signed(const std::string &fabric, const Query &query)
	{
		const std::lock_guard lock(mutex_);
		return query(std::as_const(signed_[fabric]));
	}
	[[nodiscard]] std::int64_t newest_start_ms() const; // of a guarded restriction

	template <typename Query>
	auto read(const Query &query) const
	{
		const std::lock_guard lock(mutex_);
		return query(restrictions_);
	}
	[[nodiscard]] std::int64_t now_ms() const
	{
		return now_ms_();
	}
	// Returns a time that has passed even if the clock is ahead. Use it to delete restrictions.
	[[nodiscard]] std::int64_t safe_now_ms() const;

private:
	bool merge_locked(Restriction update);
	bool merge_event_locked(const std::string &fabric, const fabric::Event &event);
	void forget_old_locked();
	void load_signed_events();
	[[nodiscard]] std::int64_t safe_now_ms_locked() const;
	[[nodiscard]] std::int64_t uptime_ms() const;
	void run(const std::stop_token &stop);
	void enforce();
	void save();
	void replicate();
	void set_fault(std::string &fault, const Result<> &outcome, std::string_view prefix);

	const std::function<std::int64_t()> now_ms_;
	const std::function<Instant()> steady_now_;
	const Instant started_ = steady_now_();
	const std::int64_t clock_at_start_ms_ = now_ms_();
	std::vector<RestrictionApplier *> appliers_;
	std::map<std::string_view, RestrictionApplier *> applier_by_topic_;
	std::mutex database_mutex_;
	EventDatabase database_;

	mutable std::mutex mutex_;
	std::condition_variable_any changed_;
	Restrictions restrictions_;
	std::map<std::string, SignedRestrictions> signed_; // by fabric
	std::int64_t newest_start_ms_ = 0;
	std::optional<std::int64_t> safe_start_ms_;
	EventDatabase::Batch unsaved_;
	std::uint64_t appended_count_ = 0, flushed_count_ = 0;
	std::string enforce_fault_, disk_fault_;

	Instant sweep_due_{};
	std::jthread thread_; // last: it uses the other members
};

} // namespace neuwerk::daemon
